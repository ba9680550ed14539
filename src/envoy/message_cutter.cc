#include "envoy/message_cutter.h"

#include <algorithm>
#include <limits>
#include <optional>

#include <protozero/pbf_reader.hpp>

#include "envoy/grpc_framing.h"

namespace brigade::envoy {
namespace {

constexpr std::size_t kNoField = std::numeric_limits<std::uint32_t>::max();

// The size of the field that `bytes` begin with, which may go on behind them. Nullopt: more bytes
// are needed to tell. kNoField: they are no protobuf.
std::optional<std::size_t> size_of_field(std::string_view bytes) {
  using protozero::pbf_wire_type;
  try {
    protozero::pbf_reader field(bytes.data(), bytes.size());
    if (!field.next()) {
      return std::nullopt;
    }
    if (field.wire_type() != pbf_wire_type::length_delimited) {
      field.skip();
      return bytes.size() - field.length();
    }
    const char* at = bytes.data() + (bytes.size() - field.length());
    const std::uint64_t length = protozero::decode_varint(&at, bytes.data() + bytes.size());
    return static_cast<std::size_t>(at - bytes.data()) + std::min<std::uint64_t>(length, kNoField);
  } catch (const protozero::end_of_buffer_exception&) {
    return std::nullopt;
  } catch (const protozero::exception&) {
    return kNoField;
  }
}

}  // namespace

MessageCutter::Piece MessageCutter::next() {
  const std::size_t skipped = std::min(skip_, unread().size());
  skip_ -= skipped;
  read_ += skipped;
  const Piece piece = skip_ > 0 ? Piece() : left_ > 0 ? next_fields() : next_message();
  if (piece.kind == Piece::Kind::kNone) {
    in_.erase(0, read_);
    read_ = 0;
  }
  return piece;
}

MessageCutter::Piece MessageCutter::next_message() {
  const std::string_view bytes = unread();
  if (bytes.size() < kGrpcPrefix) {
    return {};
  }
  const GrpcPrefix prefix = read_grpc_prefix(bytes);
  if (prefix.compressed) {
    return {.kind = Piece::Kind::kCompressed, .bytes = {}};
  }
  if (prefix.size > kWholeMax) {
    read_ += kGrpcPrefix;
    left_ = prefix.size;
    return next_fields();
  }
  if (bytes.size() < kGrpcPrefix + prefix.size) {
    return {};
  }
  read_ += kGrpcPrefix + prefix.size;
  return {.kind = Piece::Kind::kMessage, .bytes = bytes.substr(kGrpcPrefix, prefix.size)};
}

MessageCutter::Piece MessageCutter::next_fields() {
  const std::string_view bytes = unread().substr(0, left_);
  std::size_t whole = 0;
  std::optional<std::size_t> size = size_of_field(bytes);
  while (size && *size <= std::min(kFieldMax, bytes.size() - whole)) {
    whole += *size;
    size = size_of_field(bytes.substr(whole));
  }
  if (whole > 0) {
    read_ += whole;
    left_ -= whole;
    return {.kind = Piece::Kind::kMessage, .bytes = bytes.substr(0, whole)};
  }
  if (size ? *size > left_ || *size >= kNoField : bytes.size() == left_) {
    return {.kind = Piece::Kind::kMalformed, .bytes = {}};
  }
  if (size && *size > kFieldMax) {
    skip_ = *size;
    left_ -= *size;
    return {.kind = Piece::Kind::kSkipped, .bytes = {}};
  }
  return {};
}

}  // namespace brigade::envoy
