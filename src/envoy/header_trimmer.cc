#include "envoy/header_trimmer.h"

#include <algorithm>
#include <utility>

#include <nghttp2/nghttp2.h>

namespace brigade::envoy {
namespace {

// A frame begins with its length (3 bytes), type, flags and stream (4 bytes): RFC 9113, 4.1.
constexpr std::size_t kFrameHead = 9;
constexpr std::size_t kTypeAt = 3;
constexpr std::size_t kFlagsAt = 4;
constexpr std::size_t kStreamAt = 5;
constexpr std::size_t kPriorityBytes = 5;
// 64 MiB of headers; Envoy can be set to accept 8 MiB.
constexpr std::size_t kBlockFramesMax = 4096;

// Huffman's longest code has 30 bits, so a longer string than this is larger than the dynamic table
// (4096 bytes). A field that is too large for the table empties it, and so does its replacement.
constexpr std::size_t kStringMax = 16'384;
constexpr std::string_view kLengthOf4096 = "\x7f\x81\x1f";
constexpr std::size_t kTableBytes = 4096;
// Of fields that leave the table alone, once a block is half as long as it may be.
constexpr std::size_t kLateStringMax = 128;

unsigned byte_at(std::string_view bytes, std::size_t at) {
  return static_cast<unsigned char>(bytes[at]);
}

std::size_t payload_size(std::string_view frame) {
  return byte_at(frame, 0) << 16U | byte_at(frame, 1) << 8U | byte_at(frame, 2);
}

bool has_flag(std::string_view frame, unsigned flag) {
  return (byte_at(frame, kFlagsAt) & flag) != 0;
}

bool begins_long_block(std::string_view frame) {
  return byte_at(frame, kTypeAt) == NGHTTP2_HEADERS && !has_flag(frame, NGHTTP2_FLAG_END_HEADERS);
}

// What a HEADERS frame has of its block; nullopt when it is too short for what its flags say.
std::optional<std::string_view> first_fragment(std::string_view frame) {
  const std::string_view payload = frame.substr(kFrameHead);
  const bool padded = has_flag(frame, NGHTTP2_FLAG_PADDED);
  const std::size_t before =
      (padded ? 1 : 0) + (has_flag(frame, NGHTTP2_FLAG_PRIORITY) ? kPriorityBytes : 0);
  const std::size_t after = padded && !payload.empty() ? byte_at(payload, 0) : 0;
  if (before + after > payload.size()) {
    return std::nullopt;
  }
  return payload.substr(before, payload.size() - before - after);
}

}  // namespace

// ---- HPACK ----

bool TrimmedBlock::add(std::string_view fragment) {
  const std::size_t skipped = std::min<std::uint64_t>(skip_, fragment.size());
  skip_ -= skipped;
  bytes_ += fragment.substr(skipped);
  while (strings_ == 0 ? walk_field_start() : walk_string()) {
  }
  return !broken_ && bytes_.size() <= HeaderTrimmer::kBlockMax;
}

// RFC 7541, 5.1.
std::optional<std::uint64_t> TrimmedBlock::read_integer(std::size_t& at, unsigned bits) {
  constexpr unsigned kShiftMax = 28;
  if (at == bytes_.size()) {
    return std::nullopt;
  }
  const unsigned all = (1U << bits) - 1;
  std::uint64_t value = byte_at(bytes_, at++) & all;
  bool more = value == all;
  for (unsigned shift = 0; more; shift += 7) {
    broken_ = broken_ || shift > kShiftMax;
    if (broken_ || at == bytes_.size()) {
      return std::nullopt;
    }
    const unsigned byte = byte_at(bytes_, at++);
    value += std::uint64_t{byte & 0x7fU} << shift;
    more = (byte & 0x80U) != 0;
  }
  return value;
}

// RFC 7541, 6: the first bits say what follows.
bool TrimmedBlock::walk_field_start() {
  if (walked_ == bytes_.size()) {
    return false;
  }
  const unsigned first = byte_at(bytes_, walked_);
  const bool from_table = first >= 0x80;
  indexed_ = !from_table && first >= 0x40;
  const bool resizes = first >= 0x20 && first < 0x40;
  std::size_t at = walked_;
  const auto index = read_integer(at, from_table ? 7 : indexed_ ? 6 : resizes ? 5 : 4);
  if (!index) {
    return false;
  }
  walked_ = at;
  strings_ = from_table || resizes ? 0 : *index == 0 ? 2 : 1;
  return true;
}

bool TrimmedBlock::walk_string() {
  std::size_t at = walked_;
  const auto length = read_integer(at, 7);
  if (!length) {
    return false;
  }
  const std::size_t here = std::min<std::uint64_t>(*length, bytes_.size() - at);
  const bool late = !indexed_ && walked_ > HeaderTrimmer::kBlockMax / 2;
  if (*length > (late ? kLateStringMax : kStringMax)) {
    const std::string other =
        indexed_ ? std::string(kLengthOf4096) + std::string(kTableBytes, 'x') : "\x01x";
    bytes_.replace(walked_, at + here - walked_, other);
    walked_ += other.size();
    skip_ = *length - here;
  } else if (here < *length) {
    return false;
  } else {
    walked_ = at + here;
  }
  --strings_;
  return true;
}

// ---- frames ----

bool HeaderTrimmer::receive(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t unchanged = count_unchanged(bytes);
    if (unchanged > 0 && !pass_(bytes.substr(0, unchanged))) {
      return false;
    }
    bytes.remove_prefix(unchanged);
    if (!bytes.empty() && !collect(bytes)) {
      return false;
    }
  }
  return true;
}

std::size_t HeaderTrimmer::count_unchanged(std::string_view bytes) {
  std::size_t end = unchanged_;
  while (!block_ && frame_.empty() && end + kFrameHead <= bytes.size() &&
         !begins_long_block(bytes.substr(end))) {
    end += kFrameHead + payload_size(bytes.substr(end));
  }
  const std::size_t here = std::min(end, bytes.size());
  unchanged_ = end - here;
  return here;
}

bool HeaderTrimmer::collect(std::string_view& bytes) {
  const auto fill = [&](std::size_t size) {
    const std::size_t taken = std::min(bytes.size(), size - std::min(size, frame_.size()));
    frame_ += bytes.substr(0, taken);
    bytes.remove_prefix(taken);
    return frame_.size() >= size;
  };
  if (!fill(kFrameHead)) {
    return true;
  }
  if (!block_ && !begins_long_block(frame_)) {
    unchanged_ = payload_size(frame_);
    return pass_(std::exchange(frame_, {}));
  }
  if (payload_size(frame_) > kFrameMax) {
    return false;
  }
  return !fill(kFrameHead + payload_size(frame_)) || take_frame();
}

bool HeaderTrimmer::take_frame() {
  const std::string frame = std::exchange(frame_, {});
  std::optional<std::string_view> fragment;
  if (!block_) {
    block_.emplace();
    first_head_ = frame.substr(0, kFrameHead);
    frames_ = 0;
    fragment = first_fragment(frame);
  } else if (byte_at(frame, kTypeAt) == NGHTTP2_CONTINUATION &&
             frame.compare(kStreamAt, 4, first_head_, kStreamAt, 4) == 0) {
    fragment = std::string_view(frame).substr(kFrameHead);
  }
  if (!fragment || ++frames_ > kBlockFramesMax || !block_->add(*fragment)) {
    return false;
  }
  return !has_flag(frame, NGHTTP2_FLAG_END_HEADERS) || pass_block();
}

bool HeaderTrimmer::pass_block() {
  const std::optional<TrimmedBlock> block = std::exchange(block_, std::nullopt);
  if (!block || !block->whole()) {
    return false;
  }
  std::string frames;
  std::string_view rest = block->bytes();
  unsigned type = NGHTTP2_HEADERS;
  unsigned flags = byte_at(first_head_, kFlagsAt) & NGHTTP2_FLAG_END_STREAM;
  while (frames.empty() || !rest.empty()) {
    const std::string_view fragment = rest.substr(0, kFrameMax);
    rest.remove_prefix(fragment.size());
    flags |= rest.empty() ? NGHTTP2_FLAG_END_HEADERS : NGHTTP2_FLAG_NONE;
    frames += {'\0', static_cast<char>(fragment.size() >> 8U), static_cast<char>(fragment.size()),
               static_cast<char>(type), static_cast<char>(flags)};
    frames.append(first_head_, kStreamAt).append(fragment);
    type = NGHTTP2_CONTINUATION;
    flags = NGHTTP2_FLAG_NONE;
  }
  return pass_(frames);
}

}  // namespace brigade::envoy
