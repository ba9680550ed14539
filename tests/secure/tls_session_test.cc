// Two ends on a pair of sockets, each asked in turn as a loop would.
#include "secure/tls_session.h"

#include <array>

#include <doctest/doctest.h>
#include <unistd.h>

#include "base/hex.h"
#include "tests/secure/samples.h"
#include "tests/secure/wire.h"

namespace brigade::tls_session_test {

using namespace brigade;
using namespace brigade::secure;
using Result = TlsSession::Result;

namespace {

std::shared_ptr<const KeyRing> ring_of(std::vector<Key> keys) {
  return std::make_shared<const KeyRing>(KeyRing{.keys = std::move(keys)});
}

std::string read_all(TlsSession& from) {
  std::string all;
  std::array<char, 5000> room{};
  while (true) {
    const auto progress = from.read(room);
    if (progress.result != Result::kDone) {
      return all;
    }
    REQUIRE(progress.bytes > 0);
    all.append(room.data(), progress.bytes);
  }
}

}  // namespace

TEST_CASE("the key of a connection is derived from the secret") {
  // Made by another program: secret 0..31.
  CHECK(base::hex(psk_of(sample_key(0))) ==
        "46c14f5770ef79c096ef53ca5fd2090bd4831be35c8423990492ea85fdbdf9a9");
}

TEST_CASE("ends with a common key understand each other, and nobody else does") {
  Wire wire;
  TlsSession dialler(wire.ends[0], sample_key(100));
  CHECK(dialler.handshake() == Result::kWaitsToRead);
  CHECK(begins_tls(wire.waiting(1)));
  TlsSession accepter(wire.ends[1], ring_of({sample_key(0), sample_key(100)}));
  REQUIRE(shake_hands(dialler, accepter) == std::pair(Result::kDone, Result::kDone));
  CHECK(accepter.offered() == sample_key(100).id);
  CHECK(dialler.offered() == sample_key(100).id);
  CHECK(read_all(accepter).empty());
  CHECK(dialler.write("a limit's name").bytes == 14);
  CHECK(wire.waiting(1).find("limit") == std::string::npos);
  CHECK(read_all(accepter) == "a limit's name");
  CHECK(accepter.write("back").result == Result::kDone);
  CHECK(read_all(dialler) == "back");
  wire.cut(1);
  std::array<char, 10> room{};
  CHECK(dialler.read(room).result == Result::kClosed);
}

TEST_CASE("more than a socket takes goes on where it stopped") {
  Wire wire;
  TlsSession dialler(wire.ends[0], sample_key(0));
  TlsSession accepter(wire.ends[1], ring_of({sample_key(0)}));
  REQUIRE(shake_hands(dialler, accepter) == std::pair(Result::kDone, Result::kDone));
  std::string sent;
  for (int i = 0; i < 300'000; ++i) {
    sent += std::to_string(i);
  }
  std::string got;
  std::size_t waited = 0;
  for (std::size_t at = 0; at < sent.size();) {
    const auto progress = dialler.write(std::string_view(sent).substr(at));
    if (progress.result == Result::kDone) {
      at += progress.bytes;
    } else {
      REQUIRE(progress.result == Result::kWaitsToWrite);
      ++waited;
      got += read_all(accepter);
    }
  }
  got += read_all(accepter);
  CHECK(waited > 0);
  CHECK(got == sent);
}

TEST_CASE("what somebody else took from the socket is read, however it was cut") {
  Wire wire;
  TlsSession dialler(wire.ends[0], sample_key(0));
  TlsSession accepter(wire.ends[1], ring_of({sample_key(0)}));
  REQUIRE(shake_hands(dialler, accepter) == std::pair(Result::kDone, Result::kDone));
  REQUIRE(dialler.write("one").result == Result::kDone);
  REQUIRE(dialler.write("two").result == Result::kDone);
  std::array<char, 100> room{};
  const std::string sent = wire.waiting(1);
  REQUIRE(::read(wire.ends[1], room.data(), room.size()) == static_cast<ssize_t>(sent.size()));
  const auto hand_over = [&](std::string_view part) {
    const auto progress = accepter.read(room, part.copy(room.data(), room.size()));
    return std::string(room.data(), progress.bytes);
  };
  CHECK(hand_over(sent.substr(0, 10)).empty());
  CHECK_FALSE(accepter.has_pending());
  CHECK(hand_over(sent.substr(10)) == "one");
  CHECK(accepter.has_pending());
  CHECK(hand_over("") == "two");
  CHECK_FALSE(accepter.has_pending());
}

TEST_CASE("more records at once than OpenSSL takes are not overwritten by what it opens") {
  Wire wire;
  TlsSession dialler(wire.ends[0], sample_key(0));
  TlsSession accepter(wire.ends[1], ring_of({sample_key(0)}));
  REQUIRE(shake_hands(dialler, accepter) == std::pair(Result::kDone, Result::kDone));
  std::string sent;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    const std::string record(2000, letter);
    REQUIRE(dialler.write(record).result == Result::kDone);
    sent += record;
  }
  std::string room(2 * sent.size(), '\0');
  const ssize_t taken = ::read(wire.ends[1], room.data(), room.size());
  REQUIRE(taken > static_cast<ssize_t>(sent.size()));
  const auto first = accepter.read(room, static_cast<std::size_t>(taken));
  const std::string opened = room.substr(0, first.bytes);
  room.assign(room.size(), '\0');  // it is the caller's again
  CHECK(opened + read_all(accepter) == sent);
}

TEST_CASE("what was sealed before is written once") {
  Wire wire;
  TlsSession dialler(wire.ends[0], sample_key(0));
  TlsSession accepter(wire.ends[1], ring_of({sample_key(0)}));
  REQUIRE(shake_hands(dialler, accepter) == std::pair(Result::kDone, Result::kDone));
  CHECK(dialler.seal("a") == Result::kDone);
  CHECK(dialler.seal("ab") == Result::kDone);
  CHECK(wire.waiting(1).empty());
  CHECK(dialler.write("abc").bytes == 3);
  CHECK(read_all(accepter) == "abc");
}

TEST_CASE(
    "a key that the other end does not have fails on both, which can still talk in the clear") {
  Wire wire;
  TlsSession dialler(wire.ends[0], sample_key(0));
  TlsSession accepter(wire.ends[1], ring_of({sample_key(100)}));
  REQUIRE(dialler.handshake() == Result::kWaitsToRead);
  REQUIRE(accepter.handshake() == Result::kFailed);
  CHECK(accepter.offered() == sample_key(0).id);
  REQUIRE(::write(wire.ends[1], "why", 3) == 3);
  REQUIRE(dialler.handshake() == Result::kFailed);
  CHECK(wire.waiting(0) == "why");
}

TEST_CASE("who claims a key without its secret gets nowhere") {
  Wire wire;
  Key forged = sample_key(0);
  forged.secret = sample_key(100).secret;
  TlsSession dialler(wire.ends[0], forged);
  TlsSession accepter(wire.ends[1], ring_of({sample_key(0)}));
  CHECK(shake_hands(dialler, accepter) == std::pair(Result::kFailed, Result::kFailed));
}

TEST_CASE("what changes on its way ends the connection") {
  Wire wire;
  Wire onward;
  TlsSession dialler(wire.ends[0], sample_key(0));
  TlsSession accepter(onward.ends[1], ring_of({sample_key(0)}));
  const auto carry = [](int from, int to, bool change) {
    std::array<char, 20000> bytes{};
    const ssize_t size = ::read(from, bytes.data(), bytes.size());
    if (size > 0) {
      bytes[static_cast<std::size_t>(size) - 1] ^= static_cast<char>(change ? 1 : 0);
      REQUIRE(::write(to, bytes.data(), static_cast<std::size_t>(size)) == size);
    }
  };
  for (int i = 0; i < 4; ++i) {
    dialler.handshake();
    carry(wire.ends[1], onward.ends[0], false);
    accepter.handshake();
    carry(onward.ends[0], wire.ends[1], false);
  }
  std::array<char, 10> room{};
  REQUIRE(dialler.write("good").result == Result::kDone);
  carry(wire.ends[1], onward.ends[0], false);
  REQUIRE(accepter.read(room).bytes == 4);
  REQUIRE(dialler.write("bad").result == Result::kDone);
  carry(wire.ends[1], onward.ends[0], true);
  CHECK(accepter.read(room).result == Result::kFailed);
}

TEST_CASE("a greeting in the clear does not look like TLS") {
  CHECK(begins_tls({"\x16\x03\x01", 3}));
  CHECK_FALSE(begins_tls({"\x16\x03\x00", 3}));  // 790 bytes of greeting
  CHECK_FALSE(begins_tls({"\x16\x03", 2}));
  CHECK_FALSE(begins_tls({"\x15\x03\x03", 3}));
}

}  // namespace brigade::tls_session_test
