// Cuts what a client streams to a gRPC method into messages. A long message is handed on in pieces
// as it arrives: any run of whole fields is a protobuf message, too. So a report of any length is
// read with bounded memory.
//
// Threads: single-threaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace brigade::envoy {

class MessageCutter {
 public:
  // Shorter messages are handed on whole.
  static constexpr std::size_t kWholeMax = std::size_t{64} << 10U;
  // Longer fields are skipped.
  static constexpr std::size_t kFieldMax = std::size_t{1} << 20U;

  struct Piece {
    enum class Kind : std::uint8_t {
      kNone,        // more bytes are needed
      kMessage,     // or a run of its fields
      kSkipped,     // a field that is too long
      kCompressed,  // nothing can be read after these two
      kMalformed,
    };
    Kind kind = Kind::kNone;
    std::string_view bytes;  // of kMessage; valid until the next call
  };

  void add(std::string_view bytes) { in_ += bytes; }
  // To be called until it says kNone.
  Piece next();
  [[nodiscard]] std::size_t held() const { return in_.size(); }

 private:
  Piece next_message();
  Piece next_fields();
  [[nodiscard]] std::string_view unread() const { return std::string_view(in_).substr(read_); }

  std::string in_;
  std::size_t read_ = 0;  // of `in_`
  std::size_t left_ = 0;  // of a long message, beyond `skip_`
  std::size_t skip_ = 0;  // of a field that is too long
};

}  // namespace brigade::envoy
