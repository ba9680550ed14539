#include "envoy/message_cutter.h"

#include <algorithm>
#include <string>

#include <doctest/doctest.h>
#include <protozero/pbf_writer.hpp>

#include "tests/envoy/grpc_client.h"

namespace brigade::envoy::message_cutter_test {
namespace {

using Kind = MessageCutter::Piece::Kind;

std::string field_of(std::size_t size) {
  std::string bytes;
  protozero::pbf_writer(bytes).add_string(2, std::string(size, 'x'));
  return bytes;
}

struct Cut {
  std::string bytes;  // of all pieces
  int skipped = 0;
  bool malformed = false;
  std::size_t most_held = 0;
};

Cut cut(std::string_view stream, std::size_t step) {
  MessageCutter cutter;
  Cut all;
  for (std::size_t at = 0; at < stream.size() && !all.malformed; at += step) {
    cutter.add(stream.substr(at, step));
    for (auto piece = cutter.next(); piece.kind != Kind::kNone && !all.malformed;
         piece = cutter.next()) {
      all.bytes += piece.bytes;
      all.skipped += piece.kind == Kind::kSkipped ? 1 : 0;
      all.malformed = piece.kind == Kind::kMalformed;
    }
    all.most_held = std::max(all.most_held, cutter.held());
  }
  return all;
}

}  // namespace

TEST_CASE("a long message is handed on by its fields, however it arrives") {
  const std::string fields = field_of(50'000) + "\x18\x81\x01" + field_of(50'000);
  const std::string stream =
      framed(fields + field_of(MessageCutter::kFieldMax) + fields) + framed("\x18\x01");
  for (const std::size_t step : {std::size_t{997}, std::size_t{50'010}, stream.size()}) {
    const Cut all = cut(stream, step);
    CHECK((all.bytes == fields + fields + "\x18\x01"));
    CHECK(all.skipped == 1);
    CHECK_FALSE(all.malformed);
    CHECK(all.most_held < 51'000);
  }
}

TEST_CASE("a long message that is no protobuf is told") {
  CHECK(cut(framed(field_of(70'000) + "\x07"), 4096).malformed);
  CHECK(cut(framed(field_of(70'000) + "\x18\x81"), 4096).malformed);
  CHECK(cut(framed(field_of(70'000).substr(0, 69'000)), 4096).malformed);
}

}  // namespace brigade::envoy::message_cutter_test
