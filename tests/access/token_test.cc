#include "access/token.h"

#include <doctest/doctest.h>

namespace brigade::access::token_test {

std::string token(std::uint8_t first) {
  std::array<std::uint8_t, 32> random{};
  random[0] = first;
  return make_token(random);
}

TEST_CASE("a token is whole, of one length, and another one for other bytes") {
  CHECK(token(1).size() == kTokenSize);
  CHECK(token(1).starts_with("brg_"));
  CHECK(token(1) != token(2));
  CHECK_FALSE(fault_of(token(1)).has_value());
}

TEST_CASE("a copy that lacks something, or was changed, is recognised") {
  const std::string whole = token(7);
  CHECK(fault_of(whole.substr(0, 31)) == "this token is incomplete: 31 of 53 characters");
  CHECK(fault_of(whole + "\n") == "this token is too long: 54 of 53 characters");
  CHECK(fault_of("secret") == "this is not a Brigade access token: they begin with brg_");
  for (std::size_t i = 4; i < whole.size(); ++i) {
    std::string changed = whole;
    changed[i] = changed[i] == 'x' ? 'y' : 'x';
    CHECK(fault_of(changed) == "this token was damaged in copying");
  }
}

TEST_CASE("the hash is SHA-256, written as in a users file") {
  // FIPS 180-2, B.1.
  const std::string expected =
      "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
  CHECK(text(hash_of("abc")) == expected);
  CHECK(parse_hash(expected) == hash_of("abc"));
  CHECK_FALSE(parse_hash(expected.substr(7)).has_value());
  CHECK_FALSE(parse_hash(expected.substr(0, 70)).has_value());
  CHECK_FALSE(parse_hash(expected + "0").has_value());
  std::string wrong = expected;
  wrong.back() = 'g';
  CHECK_FALSE(parse_hash(wrong).has_value());
}

}  // namespace brigade::access::token_test
