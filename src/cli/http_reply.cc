#include "cli/http_reply.h"

#include "base/value_text.h"

namespace brigade::cli {

std::string HttpReply::header(std::string_view name) const {
  for (const auto& [one, value] : headers) {
    if (base::ascii_lower(one) == name) {
      return std::string(base::trim_blanks(value));
    }
  }
  return {};
}

HttpReplyReader::HttpReplyReader(bool head_only) : head_only_(head_only) {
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
  callbacks.on_header_field = &on_name;
  callbacks.on_header_value = &on_value;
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

int HttpReplyReader::on_name(http_parser* parser, const char* bytes, std::size_t size) {
  auto& reader = *static_cast<HttpReplyReader*>(parser->data);
  if (!std::exchange(reader.in_name_, true)) {
    reader.reply_.headers.emplace_back();
  }
  reader.reply_.headers.back().first.append(bytes, size);
  return 0;
}

int HttpReplyReader::on_value(http_parser* parser, const char* bytes, std::size_t size) {
  auto& reader = *static_cast<HttpReplyReader*>(parser->data);
  reader.in_name_ = false;
  if (!reader.reply_.headers.empty()) {
    reader.reply_.headers.back().second.append(bytes, size);
  }
  return 0;
}

int HttpReplyReader::on_head(http_parser* parser) {
  constexpr int kNoBody = 1;
  if (parser->http_major != 1 || parser->status_code < HTTP_STATUS_CONTINUE) {
    return -1;
  }
  parser->upgrade = 0;  // no request asks for another protocol
  auto& reader = *static_cast<HttpReplyReader*>(parser->data);
  reader.in_name_ = false;
  if (parser->status_code < HTTP_STATUS_OK) {
    reader.reply_.headers.clear();
    return kNoBody;  // an interim reply: the real one follows
  }
  reader.reply_.status = parser->status_code;
  if (reader.head_only_) {
    return kNoBody;
  }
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
