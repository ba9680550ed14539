// Reads one HTTP/1.1 reply from bytes as they arrive, with the http-parser library. Does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <http_parser.h>

namespace brigade::cli {

struct HttpReply {
  int status = 0;
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};

  // The first value of the header, without blanks at its ends, or "". `name` is in lower case.
  [[nodiscard]] std::string header(std::string_view name) const;
};

class HttpReplyReader {
 public:
  enum class State : std::uint8_t {
    kMore,    // the reply goes on
    kDone,    // reply() is whole; what follows is not looked at
    kBroken,  // this is no HTTP, ended early, or is above the limits
  };
  static constexpr std::size_t kHeadMax = HTTP_MAX_HEADER_SIZE;  // the library enforces it
  static constexpr std::size_t kBodyMax = std::size_t{64} << 20U;

  // `head_only`: the reply ends with its headers, as that to CONNECT does.
  explicit HttpReplyReader(bool head_only = false);

  State feed(std::string_view bytes);
  // The server closed the connection.
  State ended();
  // Requires: the last state was kDone.
  [[nodiscard]] const HttpReply& reply() const { return reply_; }
  // Whether anything that looks like HTTP came: tells a cut connection from another protocol.
  [[nodiscard]] bool spoke_http() const { return spoke_http_; }

 private:
  // Runs the parser. Empty `bytes` tell it that the connection has ended.
  void parse(std::string_view bytes);
  // The library's callbacks. They return 0 to continue and -1 to reject the reply.
  static int on_name(http_parser* parser, const char* bytes, std::size_t size);
  static int on_value(http_parser* parser, const char* bytes, std::size_t size);
  static int on_head(http_parser* parser);
  static int on_body(http_parser* parser, const char* bytes, std::size_t size);
  static int on_complete(http_parser* parser);

  http_parser parser_{};
  State state_ = State::kMore;
  bool head_only_;
  bool in_name_ = false;  // a header's name may arrive in parts
  bool spoke_http_ = false;
  HttpReply reply_;
};

}  // namespace brigade::cli
