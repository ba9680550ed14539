#include "cli/http_reply.h"

namespace brigade::cli {

HttpReplyReader::HttpReplyReader() {
  http_parser_init(&parser_, HTTP_RESPONSE);
}

HttpReplyReader::State HttpReplyReader::feed(std::string_view bytes) {
  if (state_ == State::kMore && !bytes.empty()) {
    parse(bytes);
  }
  return state_;
}

HttpReplyReader::State HttpReplyReader::ended() {
  if (state_ == State::kMore) {
    parse("");  // completes a body that has no stated length
    state_ = state_ == State::kDone ? State::kDone : State::kBroken;
  }
  return state_;
}

void HttpReplyReader::parse(std::string_view bytes) {
  http_parser_settings callbacks{};
  callbacks.on_headers_complete = &on_head;
  callbacks.on_body = &on_body;
  callbacks.on_message_complete = &on_complete;
  parser_.data = this;
  http_parser_execute(&parser_, &callbacks, bytes.data(), bytes.size());
  spoke_http_ = spoke_http_ || parser_.http_major == 1;
  if (state_ == State::kMore && parser_.http_errno != HPE_OK) {
    state_ = State::kBroken;
  }
}

int HttpReplyReader::on_head(http_parser* parser) {
  constexpr int kNoBody = 1;
  if (parser->http_major != 1 || parser->status_code < HTTP_STATUS_CONTINUE) {
    return -1;
  }
  parser->upgrade = 0;  // no request asks for another protocol
  if (parser->status_code < HTTP_STATUS_OK) {
    return kNoBody;  // an interim reply: the real one follows
  }
  static_cast<HttpReplyReader*>(parser->data)->reply_.status = parser->status_code;
  const bool encoded = parser->uses_transfer_encoding != 0 && (parser->flags & F_CHUNKED) == 0;
  const bool too_long = (parser->flags & F_CONTENTLENGTH) != 0 && parser->content_length > kBodyMax;
  return encoded || too_long ? -1 : 0;
}

int HttpReplyReader::on_body(http_parser* parser, const char* bytes, std::size_t size) {
  std::string& body = static_cast<HttpReplyReader*>(parser->data)->reply_.body;
  if (body.size() + size > kBodyMax) {
    return -1;
  }
  body.append(bytes, size);
  return 0;
}

int HttpReplyReader::on_complete(http_parser* parser) {
  if (parser->status_code >= HTTP_STATUS_OK) {
    static_cast<HttpReplyReader*>(parser->data)->state_ = State::kDone;
    http_parser_pause(parser, 1);
  }
  return 0;
}

}  // namespace brigade::cli
