#include "bucket/address_key.h"

#include <string>

#include <doctest/doctest.h>

namespace brigade::bucket::address_key_test {

std::string key_of(const std::string& text) {
  std::string key = "none";
  return address_key(text, key) ? key : "still " + key;
}

TEST_CASE("every form that carries an IPv4 address has that address as its key") {
  for (const char* text :
       {"192.0.2.45", "192.0.2.45:443", "::ffff:192.0.2.45", "[::FFFF:C000:22D]:443",
        "::ffff:0:192.0.2.45", "::192.0.2.45", "64:ff9b::192.0.2.45", "64:ff9b::c000:22d",
        "2002:c000:22d::1", "2002:c000:22d:ffff::9", "2001:0:4136:e378:8000:63bf:3fff:fdd2"}) {
    CHECK_MESSAGE(key_of(text) == "192.0.2.45", text);
  }
}

TEST_CASE("visitors of a local NAT64 translator stay apart, whatever its prefix") {
  CHECK(key_of("64:ff9b:1::192.0.2.45") == "64:ff9b:1::c000:22d");
  CHECK(key_of("64:FF9B:1:c000:2:2d00:0:0") == "64:ff9b:1:c000:2:2d00::");
}

TEST_CASE("any other IPv6 address has its /64 network as its key") {
  CHECK(key_of("2001:DB8:1:2:3:4:5:6") == "2001:db8:1:2::/64");
  CHECK(key_of("2001:db8::192.0.2.45") == "2001:db8::/64");
  CHECK(key_of("2001:1::1") == "2001:1::/64");
  CHECK(key_of("64:ff9b::1:0:1") == "64:ff9b::/64");
  CHECK(key_of("[fe80::1%eth0]:80") == "fe80::/64");
  CHECK(key_of("::1") == "::/64");
  CHECK(key_of("::") == "::/64");
}

TEST_CASE("a text that is no address leaves the key alone") {
  for (const char* text : {"", ":", "[]", "alice", "alice:80", "192.0.2.045", "192.0.2.45/32",
                           "2001:db8::/64", " ::1", "192.0.2.45%a", "1:2:3:4:5:6:7:8:9"}) {
    CHECK_MESSAGE(key_of(text) == "still none", text);
  }
}

}  // namespace brigade::bucket::address_key_test
