// Addresses and ranges against the C library, and the matcher against a search through all entries.
#include "bucket/patterns.h"

#include <array>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <arpa/inet.h>
#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::bucket::patterns_test {

Pattern range(const char* text) {
  return {.range = parse_range(text).value()};
}
Pattern prefix(const char* text) {
  return {.prefix = text};
}
Patterns set_of(std::vector<Pattern> patterns, std::uint32_t part = 0) {
  return {std::move(patterns), {KeyTerms{.exempt = true}}, part};
}
std::string found(const Patterns& set, std::string_view key) {
  const Pattern* const pattern = set.find(key);
  return pattern == nullptr ? "" : pattern->text();
}
std::string read(std::string_view key) {
  const auto address = address_of(key);
  return address ? range_text(*address) : "";
}

// With many zero groups, and few different values, so that ranges overlap.
AddressRange some_address(base::Prng& rng, bool v6) {
  const auto half = [&] {
    std::uint64_t bits = 0;
    for (int i = 0; i < 4; ++i) {
      const std::array<std::uint64_t, 5> groups{0, 0, 1, 0xfffe, rng.below(0xffff)};
      bits = bits << 16U | groups.at(rng.below(groups.size()));
    }
    return bits;
  };
  const auto width = static_cast<std::uint8_t>(v6 ? 128 : 32);
  return AddressRange{.v6 = v6, .high = half(), .low = half(), .length = width}.network();
}

AddressRange some_range(base::Prng& rng) {
  AddressRange made = some_address(rng, rng.chance(1, 2));
  made.length = static_cast<std::uint8_t>(rng.below(made.width() + 1));
  return made.network();
}

std::string some_text(base::Prng& rng, std::string_view letters, std::uint64_t longest) {
  std::string text(1 + rng.below(longest), ' ');
  for (char& c : text) {
    c = letters[rng.below(letters.size())];
  }
  return text;
}

std::optional<AddressRange> by_the_c_library(const std::string& text) {
  std::array<unsigned char, 16> bytes{};
  const bool v6 = inet_pton(AF_INET, text.c_str(), bytes.data()) != 1;
  if (v6 && inet_pton(AF_INET6, text.c_str(), bytes.data()) != 1) {
    return std::nullopt;
  }
  AddressRange address{.v6 = v6, .length = static_cast<std::uint8_t>(v6 ? 128 : 32)};
  for (std::size_t i = 0; i < 8; ++i) {
    address.high = address.high << 8U | bytes.at(i);
    address.low = address.low << 8U | bytes.at(8 + i);
  }
  const bool mapped = v6 && address.high == 0 && address.low >> 32U == 0xffff;
  return mapped ? AddressRange{.high = address.low << 32U, .length = 32} : address;
}

bool begins_alike(const AddressRange& range, const AddressRange& key) {
  bool alike = range.v6 == key.v6 && range.length <= key.length;
  for (unsigned bit = 0; alike && bit < range.length; ++bit) {
    alike = ((range.bits() ^ key.bits()) >> (127 - bit) & 1U) == 0;
  }
  return alike;
}

const Pattern* searched(const Patterns& set, const std::string& key) {
  const auto address = address_of(key);
  const Pattern* best = nullptr;
  const auto rank = [](const Pattern& one) {
    return one.is_range() ? std::pair(1, std::size_t{one.range.length})
                          : std::pair(0, one.prefix.size());
  };
  for (const Pattern& one : set.list()) {
    const bool fits =
        one.is_range() ? address && begins_alike(one.range, *address) : key.starts_with(one.prefix);
    best = fits && (best == nullptr || rank(one) > rank(*best)) ? &one : best;
  }
  return best;
}

TEST_SUITE("bucket/patterns") {
  TEST_CASE("keys are addresses as clients, /v1/check and Envoy write them") {
    CHECK(read("192.0.2.8") == "192.0.2.8/32");
    CHECK(read("192.0.2.0/24") == "192.0.2.0/24");
    CHECK(read("::ffff:192.0.2.8") == "192.0.2.8/32");
    CHECK(read("::FFFF:C000:208") == "192.0.2.8/32");
    CHECK(read("2001:DB8:0:0:1:0:0:1") == "2001:db8::1:0:0:1/128");
    CHECK(read("2001:db8:7:7::/64") == "2001:db8:7:7::/64");
    CHECK(read("[2001:db8::1]") == "2001:db8::1/128");
    CHECK(read("fe80::1%eth0") == "fe80::1/128");
    for (const char* key : {"", "alice", "1.2.3", "1.2.3.4.5", "1.2.3.256", "010.0.0.1", " 1.2.3.4",
                            "1.2.3.4:80", "1.2.3.4/33", "1.2.3.4/", "1.2.3.4/orders", "[1.2.3.4]",
                            "1.2.3.4%a", "::1%", ":::", "1::2::3", "[::1", "::/129", "12345::"}) {
      CHECK_MESSAGE(read(key).empty(), std::string(key));
    }
  }

  TEST_CASE("a text is an address if the C library says so") {
    base::Prng rng(1);
    int addresses = 0;
    for (int round = 0; round < 30'000; ++round) {
      std::string text = range_text(some_address(rng, rng.chance(2, 3)));
      text.erase(text.find('/'));
      text += rng.chance(1, 5) ? ":" + some_text(rng, "1.", 7) : "";
      for (auto edits = rng.below(3); edits > 0; --edits) {
        text.replace(rng.below(text.size()), rng.below(3), some_text(rng, "019fF:::.g", 2));
      }
      const auto expected = by_the_c_library(text);
      addresses += expected ? 1 : 0;
      REQUIRE_MESSAGE((address_of(text) == expected), text);
    }
    CHECK(addresses > 5000);
  }

  TEST_CASE("a range is read back from its text, and has no bits after its length") {
    base::Prng rng(2);
    for (int round = 0; round < 2000; ++round) {
      const AddressRange one = some_range(rng);
      REQUIRE(parse_range(range_text(one)).value() == one);
    }
    CHECK(range_text(parse_range("::ffff:10.0.0.0/104").value()) == "10.0.0.0/8");
    CHECK(parse_range("10.1.2.3/8").error().message ==
          "10.1.2.3/8 has bits set after its length: write 10.0.0.0/8 for the network, or "
          "10.1.2.3/32 for the address");
    CHECK_FALSE(parse_range("10.0.0.1-10.0.0.9").has_value());
  }

  TEST_CASE("the narrowest range wins, and then the longest prefix") {
    const Patterns set =
        set_of({prefix("1"), range("10.1.0.0/16"), prefix("10.1.2."), range("10.0.0.0/8"),
                range("::/0"), range("2001:db8::1"), prefix("trial-"), prefix("trial-eu-")});
    CHECK(found(set, "10.1.2.3") == "range 10.1.0.0/16");
    CHECK(found(set, "10.2.0.0") == "range 10.0.0.0/8");
    CHECK(found(set, "::ffff:10.2.0.0") == "range 10.0.0.0/8");
    CHECK(found(set, "10.1.2.x") == "prefix 10.1.2.");
    CHECK(found(set, "11.0.0.0") == "prefix 1");
    CHECK(found(set, "9.0.0.0").empty());  // ::/0 has no IPv4 address
    CHECK(found(set, "2001:db8::1") == "range 2001:db8::1/128");
    CHECK(found(set, "2001:db8::/64") == "range ::/0");  // a network must lie within the range
    CHECK(found(set, "trial-eu-7") == "prefix trial-eu-");
    CHECK(found(set, "trial-us-7") == "prefix trial-");
    CHECK(found(set, "trial").empty());
    CHECK(found(set, "").empty());
    CHECK(found(Patterns(), "10.0.0.1").empty());
  }

  TEST_CASE("of a joined key only the named part counts") {
    const Patterns set = set_of({range("10.0.0.0/8"), prefix("a")}, 2);
    CHECK(found(set, "4:free8:10.0.0.1") == "range 10.0.0.0/8");
    CHECK(found(set, "0:2:ab1:c") == "prefix a");
    for (const char* key :
         {"8:10.0.0.19:192.0.2.1", "10.0.0.1", "1:a", "1:a9:a", "1:a1", "a", ""}) {
      CHECK_MESSAGE(found(set, key).empty(), std::string(key));
    }
  }

  TEST_CASE("sets that mean the same are equal") {
    const KeyTerms gold{.plan = "gold"};
    const KeyTerms exempt{.exempt = true};
    const Patterns one({{.prefix = "a", .group = 0}, {.prefix = "b", .group = 1}}, {gold, exempt});
    CHECK(one == Patterns({{.prefix = "b", .group = 0}, {.prefix = "a", .group = 2}},
                          {exempt, exempt, gold}));
    CHECK(one != Patterns({{.prefix = "a", .group = 1}, {.prefix = "b"}}, {gold, exempt}));
    CHECK(one != Patterns({{.prefix = "a"}, {.prefix = "b", .group = 1}}, {gold, exempt}, 1));
    CHECK(one != Patterns());
    CHECK(Patterns({{.prefix = "a"}, {.prefix = "b", .group = 1}}, {gold, gold}).groups().size() ==
          1);
  }

  TEST_CASE("the matcher finds what a search through all entries finds") {
    base::Prng rng(3);
    int matched = 0;
    for (int round = 0; round < 150; ++round) {
      std::set<Pattern> all;
      for (auto size = 1 + rng.below(round % 10 == 0 ? 300 : 12); size > 0; --size) {
        all.insert(rng.chance(1, 4) ? Pattern{.prefix = some_text(rng, "01.\xff", 4)}
                                    : Pattern{.range = some_range(rng)});
      }
      std::vector<Pattern> shuffled(all.begin(), all.end());
      rng.shuffle(shuffled);
      const Patterns set = set_of(shuffled);
      for (int i = 0; i < 100; ++i) {
        AddressRange key = rng.chance(1, 4) ? some_range(rng) : some_address(rng, rng.chance(1, 2));
        if (const Pattern& near = shuffled[rng.below(shuffled.size())]; rng.chance(1, 3)) {
          key = near.range;  // its first address
          key.length = static_cast<std::uint8_t>(key.width());
        }
        const std::string text = rng.chance(1, 4) ? some_text(rng, "01.\xff", 6) : range_text(key);
        matched += set.find(text) != nullptr ? 1 : 0;
        REQUIRE_MESSAGE(set.find(text) == searched(set, text), text);
      }
    }
    CHECK(matched > 4000);
  }
}

}  // namespace brigade::bucket::patterns_test
