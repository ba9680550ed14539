// A gRPC client over nghttp2, without a socket.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <nghttp2/nghttp2.h>

namespace brigade::envoy {

class GrpcClient {
 public:
  struct Answer {
    std::map<std::string, std::string> headers;  // trailers too
    std::string body;
    bool ended = false;
    std::uint32_t reset = 0;  // the code, if it was
  };

  GrpcClient() {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(
        callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                      std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                      std::uint8_t, void* self) {
          static_cast<GrpcClient*>(self)->answers[frame->hd.stream_id].headers[std::string(
              name, name + name_size)] = std::string(value, value + value_size);
          return 0;
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t stream,
                      const std::uint8_t* bytes, std::size_t size, void* self) {
          static_cast<GrpcClient*>(self)->answers[stream].body.append(bytes, bytes + size);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        callbacks, [](nghttp2_session*, std::int32_t stream, std::uint32_t code, void* self) {
          Answer& answer = static_cast<GrpcClient*>(self)->answers[stream];
          answer.ended = true;
          answer.reset = code;
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          auto& client = *static_cast<GrpcClient*>(self);
          client.told_to_go = client.told_to_go || frame->hd.type == NGHTTP2_GOAWAY;
          return 0;
        });
    nghttp2_session_client_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
  }
  ~GrpcClient() { nghttp2_session_del(session_); }
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;

  // Begins a call; `body` is sent as it is. The stream's number.
  std::int32_t call(const std::string& path, const std::string& body,
                    const std::map<std::string, std::string>& more = {}) {
    std::vector<std::pair<std::string, std::string>> headers{
        {":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "x"}};
    headers.insert(headers.end(), more.begin(), more.end());
    if (!more.contains("content-type")) {
      headers.emplace_back("content-type", "application/grpc");
    }
    std::vector<nghttp2_nv> fields;
    fields.reserve(headers.size());
    for (auto& [name, value] : headers) {
      fields.push_back({.name = reinterpret_cast<std::uint8_t*>(name.data()),
                        .value = reinterpret_cast<std::uint8_t*>(value.data()),
                        .namelen = name.size(),
                        .valuelen = value.size(),
                        .flags = NGHTTP2_NV_FLAG_NONE});
    }
    const nghttp2_data_provider provider{
        .source = {},
        .read_callback = [](nghttp2_session*, std::int32_t stream, std::uint8_t* out,
                            std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                            void* self) -> ssize_t {
          std::string& rest = static_cast<GrpcClient*>(self)->bodies_[stream];
          const std::size_t size = std::min(room, rest.size());
          std::copy_n(rest.begin(), size, out);
          rest.erase(0, size);
          if (rest.empty() && static_cast<GrpcClient*>(self)->open_.contains(stream)) {
            return size == 0 ? ssize_t{NGHTTP2_ERR_DEFERRED} : static_cast<ssize_t>(size);
          }
          if (rest.empty()) {
            *flags |= NGHTTP2_DATA_FLAG_EOF;
          }
          return static_cast<ssize_t>(size);
        }};
    const std::int32_t stream =
        nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &provider, nullptr);
    bodies_[stream] = body;
    return stream;
  }
  // The same, of any number of messages.
  std::int32_t open(const std::string& path) {
    const std::int32_t stream = call(path, "");
    open_.insert(stream);
    return stream;
  }
  void send(std::int32_t stream, const std::string& bytes) {
    bodies_[stream] += bytes;
    nghttp2_session_resume_data(session_, stream);
  }
  void reset(std::int32_t stream) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
  }

  std::string take_output() {
    std::string out;
    const std::uint8_t* bytes = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
      out.append(bytes, bytes + size);
    }
    return out;
  }
  bool receive(std::string_view bytes) {
    return nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                    bytes.size()) >= 0;
  }

  std::map<std::int32_t, Answer> answers;
  bool told_to_go = false;

 private:
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, std::string> bodies_;
  std::set<std::int32_t> open_;
};

// A message with its length before it.
inline std::string framed(std::string_view message) {
  std::string out(1, '\0');
  for (unsigned shift = 32; shift > 0; shift -= 8) {
    out += static_cast<char>(message.size() >> (shift - 8) & 0xffU);
  }
  return out.append(message);
}

}  // namespace brigade::envoy
