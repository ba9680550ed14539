// Blocks, own terms and resets whose key would reach nobody.
#include "api/http/key_warnings.h"

#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "api/config/limits_file.h"
#include "api/http/visitor_keys.h"

namespace brigade::api::key_warnings_test {

constexpr const char* kHashed = "envoy/shop/:path/buyer.0123456789ab";

std::vector<std::string> rule_levels(const std::string& limit) {
  return limit == kHashed ? std::vector<std::string>{":path", "buyer"} : std::vector<std::string>();
}

node::AdminRequest block(const std::string& limit, const std::string& key) {
  return node::PutOverride{.override_ = {.limit = limit, .key = key}};
}

// Empty when there is none. A reset, a limits file and a question must get the same.
std::string warning(const std::string& limit, const std::string& key) {
  const auto warnings = key_warnings(block(limit, key), rule_levels);
  CHECK(key_warnings(node::ResetBucket{.limit = limit, .key = key}, rule_levels) == warnings);
  CHECK(key_warnings(node::PutLimits{.limits = {{.name = limit, .keys = {{.key = key}}}}},
                     rule_levels) == warnings);
  CHECK(key_warnings(node::Explain{.limit = limit, .key = key}, rule_levels) == warnings);
  CHECK(key_warnings(node::ListBans{.query = {.limit = limit, .key = key}}, rule_levels) ==
        warnings);
  return warnings.empty() ? "" : warnings.front();
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("keys that /v1/check writes, and ordinary texts, get no warning") {
  for (const char* key :
       {"192.0.2.8", "2001:db8:7:7::/64", "::/64", "alice", "7", "1.2.3", "192.0.2.8:alice",
        "192.0.2.8/orders", "192.0.2.8-eu", "Bearer", ":", "[]"}) {
    CHECK_MESSAGE(warning("web", key).empty(), key);
  }
}

TEST_CASE("another spelling of an address is told the key that /v1/check uses") {
  for (const char* key : {"2001:db8:7:7::42", "2001:DB8:7:7::/64", "2001:db8:7:7:0:0:0:0/64",
                          "[2001:db8:7:7::42]:443", "2001:db8:7:7::42/128", "2001:db8:7:7::1/64"}) {
    CHECK_MESSAGE(has(warning("web", key), "under the key 2001:db8:7:7::/64;"), key);
  }
  for (const char* key :
       {"::ffff:192.0.2.8", "::FFFF:C000:208", "192.0.2.8:443", "192.0.2.8/32",
        "64:ff9b::192.0.2.8", "2002:c000:208::1", " 192.0.2.8", "192.000.002.008"}) {
    CHECK_MESSAGE(has(warning("web", key), "under the key 192.0.2.8;"), key);
  }
  CHECK(has(warning("web", "Bearer s3cret"), secret_key("bearer s3cret")));
}

TEST_CASE("networks whose addresses carry IPv4 addresses are told that they match no visitor") {
  for (const char* key : {"64:ff9b::/64", "2002:c000:208:1::/64", "2001:0:4136:e378::/64"}) {
    CHECK_MESSAGE(has(warning("web", key), "the IPv4 address that it carries"), key);
  }
  CHECK(warning("web", "64:ff9b:1::c000:208").empty());
  const auto count = [](const std::string& range) {
    const auto limits =
        read_limits("limits: [{name: a, per: key, rate: 1/s, burst: 1, match: [{range: '" + range +
                        "', rate: 0}]}]",
                    "f");
    REQUIRE(limits.has_value());
    return key_warnings(*limits, nullptr).size();
  };
  for (const char* range : {"2002::/16", "2001::/32", "64:ff9b::/64", "64:ff9b::a00:0/104"}) {
    CHECK_MESSAGE(count(range) == 1, range);
  }
  for (const char* range : {"::/0", "2000::/3", "2001::/16", "64:ff9b:1::/96"}) {
    CHECK_MESSAGE(count(range) == 0, range);
  }
}

TEST_CASE("ranges, lists and patterns are told that keys are text") {
  for (const char* key : {"198.51.100.0/24", "2001:db8::/48", "198.51.100.*", "user-*",
                          "198.51.100.1-198.51.100.9", "198.51.100.1, 198.51.100.9"}) {
    CHECK_MESSAGE(has(warning("web", key), "compared as text"), key);
  }
}

TEST_CASE("a rule with several open levels wants its values joined") {
  const std::string named = "envoy/shop/tier/plan:pro/buyer";
  for (const std::string& limit : {named, std::string(kHashed)}) {
    CHECK(warning(limit, "4:free5:trudy").empty());
    CHECK(warning(limit, "0:5:trudy").empty());
    CHECK(has(warning(limit, "trudy"), "3:abc5:trudy"));
    for (const char* key : {"5:trudy", "4:free6:trudy", "04:free5:trudy", "1:a1:b1:c"}) {
      CHECK_MESSAGE(has(warning(limit, key), "each combination"), key);
    }
  }
  // Only a rule makes it certain: a limits file may declare a limit of any name.
  CHECK(key_error(block(kHashed, "trudy"), rule_levels).has_value());
  CHECK(key_error(node::ResetBucket{.limit = kHashed, .key = "trudy"}, rule_levels).has_value());
  CHECK_FALSE(key_error(block(kHashed, "1:/5:trudy"), rule_levels).has_value());
  CHECK_FALSE(key_error(block(named, "trudy"), rule_levels).has_value());
  CHECK_FALSE(key_error(node::DeleteOverride{.limit = kHashed, .key = "trudy"}, rule_levels));
}

TEST_CASE("Envoy sends whole addresses, or the networks that it is told to") {
  const std::string one = "envoy/shop/remote_address";
  CHECK(warning(one, "2001:db8::42").empty());
  CHECK(has(warning(one, "2001:DB8:0::42"), "as 2001:db8::42"));
  CHECK(has(warning(one, "2001:db8::/64"), "compared as text"));
  CHECK(has(warning("envoy/shop/tier/remote_address", "1:a11:192.0.2.8:1"), "as 192.0.2.8"));
  CHECK(warning("envoy/shop/masked_remote_address", "192.0.2.0/24").empty());
  CHECK(has(warning("envoy/shop/masked_remote_address", "192.0.2.8"), "a network"));
}

TEST_CASE("a file with many such keys gets ten warnings and a count") {
  bucket::LimitSpec limit{.name = "web"};
  for (int i = 0; i < 500; ++i) {
    limit.keys.push_back({.key = "2001:db8::" + std::to_string(i)});
  }
  const auto warnings = key_warnings(node::PutLimits{.limits = {std::move(limit)}}, nullptr);
  CHECK(warnings.size() == 11);
  CHECK(warnings.back() == "and 490 more such keys");
}

TEST_CASE("a quota that cannot be strict is warned of, and one that chooses not to be is not") {
  const auto warnings = [](const std::string& fields) {
    const auto limits =
        read_limits("limits: [{name: a, per: key, window: day, burst: 9, " + fields + "}]", "f");
    return key_warnings(limits.value(), nullptr);
  };
  CHECK(warnings("regional: true") ==
        std::vector<std::string>{"a: this quota cannot be strict with regional, so a crash can "
                                 "take 0.5 % of each key's quota"});
  CHECK(warnings("in_flight: 2").at(0).contains("with in_flight,"));
  CHECK(warnings("mode: shared").empty());
  CHECK(warnings("mode: strict").empty());
}

}  // namespace brigade::api::key_warnings_test
