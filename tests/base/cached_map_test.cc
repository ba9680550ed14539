#include "base/cached_map.h"

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

namespace brigade::base::cached_map_test {
namespace {

using Numbers = CachedMap<std::map<std::string, int, std::less<>>>;

Numbers with_a_found_last() {
  Numbers numbers;
  numbers.edit() = {{"a", 1}, {"b", 2}};
  REQUIRE(numbers.find(std::string_view("a"))->second == 1);
  return numbers;
}

TEST_CASE("each key finds its own entry, whichever was found before") {
  Numbers numbers = with_a_found_last();
  for (const auto& [key, value] : {std::pair("a", 1), {"b", 2}, {"b", 2}, {"a", 1}}) {
    CHECK(numbers.find(key)->second == value);
    CHECK_FALSE(numbers.contains("c"));
  }
}

TEST_CASE("the entry that was found last is not found once it is removed") {
  Numbers numbers = with_a_found_last();
  const auto entry = numbers.find("a");
  const auto removed = numbers.edit().extract(entry);  // its memory stays
  CHECK_FALSE(numbers.contains("a"));
}

TEST_CASE("a copy finds its own entries") {
  Numbers numbers = with_a_found_last();
  REQUIRE(numbers.contains("a"));
  Numbers copy = numbers;
  copy.find("a")->second = 3;
  CHECK(numbers.find("a")->second == 1);
  copy = numbers;
  copy.find("a")->second = 4;
  CHECK(numbers.find("a")->second == 1);
}

TEST_CASE("a map that is moved into finds nothing of what it had") {
  Numbers numbers = with_a_found_last();
  REQUIRE(numbers.contains("a"));
  numbers = Numbers();
  CHECK_FALSE(numbers.contains("a"));
}

}  // namespace
}  // namespace brigade::base::cached_map_test
