// Shortens oversized request headers before nghttp2 reads them. nghttp2 ends the whole connection
// at a header of more than 64 KiB, or at a header block of more than nine frames. Envoy copies some
// of a visitor's headers into its calls (`tracestate`, for one), and lets a request pass when its
// call fails. None of the headers that Brigade reads is long.
//
// Header blocks of one frame, and all other frames, pass unchanged. Longer blocks are walked field
// by field (HPACK, RFC 7541) without being decoded, and leave the dynamic table as they would have.
//
// Threads: single-threaded. Memory: at most kBlockMax, however long the headers are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace brigade::envoy {

// One header block, fragment by fragment.
class TrimmedBlock {
 public:
  // False: it is no HPACK, or still too long.
  bool add(std::string_view fragment);
  // Whether it ends with a whole field.
  [[nodiscard]] bool whole() const {
    return strings_ == 0 && skip_ == 0 && walked_ == bytes_.size();
  }
  [[nodiscard]] const std::string& bytes() const { return bytes_; }

 private:
  // These are false when more bytes are needed.
  bool walk_field_start();
  bool walk_string();
  // The integer at `at`, whose first byte has so many bits of it; moves `at` behind it.
  std::optional<std::uint64_t> read_integer(std::size_t& at, unsigned bits);

  std::string bytes_;
  std::size_t walked_ = 0;  // of `bytes_`
  std::uint64_t skip_ = 0;  // what is still to come of a string that was replaced
  int strings_ = 0;         // that the present field still has
  bool indexed_ = false;    // the present field enters the dynamic table
  bool broken_ = false;
};

class HeaderTrimmer {
 public:
  static constexpr std::size_t kFrameMax = 16'384;  // HTTP/2's default, which the server keeps
  static constexpr std::size_t kBlockMax = 8 * kFrameMax;
  // Takes the bytes that go on. False: the connection is over.
  using Pass = std::function<bool(std::string_view)>;

  explicit HeaderTrimmer(Pass pass) : pass_(std::move(pass)) {}

  // What a client sends, from its preface on. False: the connection is over.
  bool receive(std::string_view bytes);
  [[nodiscard]] std::size_t held() const {
    return frame_.size() + (block_ ? block_->bytes().size() : 0);
  }

 private:
  // How many of these bytes, from the start, belong to frames that pass unchanged.
  std::size_t count_unchanged(std::string_view bytes);
  // Moves bytes into `frame_`, and handles that frame once there is enough of it.
  bool collect(std::string_view& bytes);
  bool take_frame();
  bool pass_block();

  Pass pass_;
  std::size_t unchanged_ = 24;         // bytes that pass before the next frame; first the preface
  std::string frame_;                  // the beginning of a frame, or a frame of a long block
  std::optional<TrimmedBlock> block_;  // that has begun
  std::string first_head_;             // of its first frame
  std::size_t frames_ = 0;             // that it had
};

}  // namespace brigade::envoy
