#include "envoy/header_trimmer.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "envoy/grpc_session.h"
#include "tests/envoy/grpc_client.h"

namespace brigade::envoy::header_trimmer_test {
namespace {

constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr char kPlain = 0x00;    // a field that leaves the dynamic table alone
constexpr char kIndexed = 0x40;  // one that enters it

std::string frame(int type, int flags, int stream, std::string_view payload) {
  const auto byte = [](std::size_t value) { return static_cast<char>(value); };
  std::string bytes{byte(payload.size() >> 16U), byte(payload.size() >> 8U), byte(payload.size())};
  bytes += {static_cast<char>(type), static_cast<char>(flags), 0, 0, 0, static_cast<char>(stream)};
  return bytes.append(payload);
}

std::string text(const std::string& value) {
  if (value.size() < 127) {
    return static_cast<char>(value.size()) + value;
  }
  std::string length = "\x7f";
  std::size_t rest = value.size() - 127;
  for (; rest > 127; rest >>= 7U) {
    length += static_cast<char>(rest | 128U);
  }
  return length + static_cast<char>(rest) + value;
}

std::string field(char kind, const std::string& name, const std::string& value) {
  return kind + text(name) + text(value);
}

// A call whose headers are the usual ones and these. Its first frame is padded and has a priority.
std::string call(int stream, const std::string& more) {
  const std::string block = "\x83\x86" + field(kPlain, ":path", "/m") +
                            field(kPlain, ":authority", "x") +
                            field(kPlain, "content-type", "application/grpc") + more;
  const int first_flags = NGHTTP2_FLAG_PADDED | NGHTTP2_FLAG_PRIORITY;
  std::string frames = frame(NGHTTP2_HEADERS, first_flags, stream,
                             std::string("\x02\0\0\0\0\0", 6) + block.substr(0, 9) + "..");
  for (std::size_t at = 9; at < block.size(); at += HeaderTrimmer::kFrameMax) {
    const bool last = at + HeaderTrimmer::kFrameMax >= block.size();
    frames += frame(NGHTTP2_CONTINUATION, last ? NGHTTP2_FLAG_END_HEADERS : 0, stream,
                    block.substr(at, HeaderTrimmer::kFrameMax));
  }
  return frames + frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream, framed(""));
}

// Keeps the tokens of the calls that nghttp2 has read.
struct Server final : GrpcSession::Calls {
  void called(const GrpcSession::Call& one) override { tokens.emplace_back(one.authorization); }
  void ended(GrpcSession::StreamId /*stream*/) override {}

  // False: the connection is over.
  bool receive(const std::string& frames, std::size_t step) {
    const std::string bytes = std::string(kPreface) + frame(NGHTTP2_SETTINGS, 0, 0, "") + frames;
    for (std::size_t at = 0; at < bytes.size(); at += step) {
      if (!session.receive(std::string_view(bytes).substr(at, step))) {
        return false;
      }
      most_held = std::max(most_held, session.held());
    }
    return true;
  }

  std::vector<std::string> tokens;
  std::size_t most_held = 0;
  GrpcSession session{*this};
};

}  // namespace

TEST_CASE("a call is read however long and however many its other headers are") {
  const std::string token = field(kPlain, "authorization", "me");
  std::string many;
  for (int i = 0; i < 100; ++i) {
    many += field(kPlain, "x", std::string(8000, 'x'));
  }
  const std::string calls = call(1, field(kPlain, "x", std::string(1'000'000, 'x')) + token) +
                            call(3, many + token) +
                            call(5, field(kIndexed, std::string(70'000, 'x'), "x") + token);
  for (const std::size_t step : {std::size_t{7}, std::size_t{16'384}, calls.size()}) {
    Server server;
    CHECK(server.receive(calls, step));
    CHECK(server.tokens == std::vector<std::string>(3, "me"));
    CHECK(server.most_held < HeaderTrimmer::kBlockMax);
  }
}

TEST_CASE("a trimmed header empties the dynamic table, as the whole one would") {
  const std::string first = call(
      1, field(kIndexed, "authorization", "old") + field(kIndexed, "x", std::string(70'000, 'x')));
  const std::string second = call(3, field(kIndexed, "authorization", "new"));
  Server server;
  CHECK(server.receive(first + second + call(5, "\xbe") + call(7, "\xbf"), 4096));
  CHECK(server.tokens == std::vector<std::string>{"old", "new", "new"});  // entry 63 is no more
}

TEST_CASE("a header block that is endless or broken ends the connection") {
  std::string endless = frame(NGHTTP2_HEADERS, 0, 1, "\x83");
  for (int i = 0; i < 5000; ++i) {
    endless += frame(NGHTTP2_CONTINUATION, 0, 1, "");
  }
  const std::string begun = frame(NGHTTP2_HEADERS, 0, 1, "\x83");
  for (const std::string& frames :
       {endless, call(1, std::string(200'000, '\x83')), call(1, std::string(20, '\xff')),
        call(1, field(kPlain, "x", "cut").substr(0, 5)), begun + frame(NGHTTP2_DATA, 0, 1, "")}) {
    CHECK_FALSE(Server().receive(frames, 4096));
  }
}

}  // namespace brigade::envoy::header_trimmer_test
