// Reads the head of a request to /v1/check or /v1/done, whatever its size, method and bytes.
//
// A proxy forwards what its visitor sent and hands every error back, or lets the visitor through on
// one. So this reader refuses nothing that a visitor can choose: it keeps the few headers that a
// check needs, up to a bound each, and skips the rest as it arrives.
//
// Threads: single-threaded. Memory: under 100 KiB, and under 1 KiB for a usual request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/http/check_options.h"
#include "api/http/http_message.h"

namespace brigade::api {

class CheckReader {
 public:
  // A longer header value gives a key of its first kKeyMax bytes and a hash of the rest.
  static constexpr std::size_t kKeyMax = std::size_t{16} << 10U;
  // All headers that name keys together; beyond either, HttpRequest::keys_dropped is set.
  static constexpr std::size_t kKeyBytesMax = std::size_t{48} << 10U;
  static constexpr std::size_t kKeyLinesMax = 64;
  // The limits and options in the path, which are the operator's. More is kMalformed.
  static constexpr std::size_t kPathMax = std::size_t{16} << 10U;
  static constexpr std::size_t kQueryMax = std::size_t{8} << 10U;  // more is cut off

  enum class State : std::uint8_t {
    kMore,       // all bytes are used, the request goes on
    kOther,      // this is no check: start() and the unused bytes are for another reader
    kWhole,      // request() is whole
    kMalformed,  // a check, but its request line is not HTTP/1.x
  };
  struct Fed {
    State state = State::kMore;
    std::size_t used = 0;
  };

  // A check's body is never waited for. If all of it follows the head in `bytes`, it is used with
  // it; otherwise the connection ends after the answer. Requires: clear() after any state but
  // kMore.
  Fed feed(std::string_view bytes);
  // Begins the next request, and frees what a large one took.
  void clear();

  // What was used of a request that is no check, with an overlong method cut off.
  [[nodiscard]] std::string_view start() const { return start_; }
  // Views live until clear().
  [[nodiscard]] HttpRequest request() const;
  [[nodiscard]] bool keep_alive() const;
  [[nodiscard]] bool http_1_0() const { return line_end_.ends_with("1.0"); }
  [[nodiscard]] std::size_t held() const;

 private:
  enum class Step : std::uint8_t {
    kMethod,
    kTarget,  // until it is known whether this is a check
    kPath,
    kVisitorsPath,
    kQuery,
    kVersion,  // the rest of the request line
    kName,
    kValue,
  };
  // What is kept of a header.
  enum class Keep : std::uint8_t {
    kNothing,
    kBeginning,    // of the first one of its name
    kLastAddress,  // of X-Forwarded-For
    kAddresses,    // the end of all its lines
    kToken,        // the first and the last Brigade-Token
    kKey,
    kConnection,
    kLength,
  };
  // The state of one request, apart from its texts.
  struct Progress {
    Step step = Step::kMethod;
    Keep keep = Keep::kNothing;
    std::size_t method_size = 0;
    std::size_t route_size = 0;  // of kCheckPath or kDonePath
    std::size_t key_lines = 0;
    std::size_t key_bytes = 0;
    std::size_t last_key_at = 0;  // in headers_: where the line of the latest key begins
    std::uint64_t rest_hash = 0;  // of what was cut off the value; 0: nothing was
    std::uint64_t body_size = 0;
    unsigned seen = 0;    // a bit for each header of which only the first is kept
    bool in_uri = false;  // the value of the first X-Forwarded-Uri with a query
    bool has_token = false;
    bool has_length = false;
    bool after_return = false;
    bool wants_keep_alive = false;
    bool ends_connection = false;  // it asks for that, or where its body ends is not certain
    bool keys_dropped = false;
  };

  State read(char c);
  State read_method(char c);
  State read_target(char c);
  State read_request_line(char c);
  void read_name(char c);
  void read_value(char c);
  Keep what_to_keep();
  void shorten_by();
  void end_value();
  void keep_key();

  Progress at_;
  std::string start_;  // the method, a space and the beginning of the target
  std::string path_;   // of the visitor's own path only the first '/'
  std::string query_;
  std::string line_end_;  // the last bytes of the request line
  CheckOptions options_;
  std::string name_;  // of the header that is being read, in lower case
  std::string value_;
  std::string forwarded_query_;
  std::string headers_;  // HttpRequest::headers
  std::string address_;  // the latest X-Forwarded-For and the latest repeated Brigade-Token,
  std::string token_;    // as lines that end headers_
};

}  // namespace brigade::api
