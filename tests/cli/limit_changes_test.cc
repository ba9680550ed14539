// What applying a limits file changes.
#include "cli/limit_changes.h"

#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace brigade::cli::limit_changes_test {

bucket::LimitSpec limit(const char* name, std::int64_t burst = 5) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.rate = base::Rate::per_second(1);
  spec.burst = base::Tokens::whole(burst);
  return spec;
}

TEST_CASE("what is created, changed and deleted is named, what stays is not") {
  const std::vector<bucket::LimitSpec> before{limit("a"), limit("b"), limit("old"), limit("older")};
  const std::vector<bucket::LimitSpec> file{limit("a"), limit("b", 6), limit("c"), limit("d")};
  const auto told = [&](const std::vector<bucket::LimitSpec>& applied, bool prune) {
    return changes_text(limit_changes(before, applied, prune));
  };
  CHECK(told(file, true) == "created c, d\nchanged b: burst 5 -> 6\ndeleted old, older\n");
  CHECK(told(file, false) == "created c, d\nchanged b: burst 5 -> 6\n");
  CHECK(told(before, true).empty());
  CHECK(told({}, true) == "deleted a, b, old, older\n");
}

TEST_CASE("the difference has every field, old and new") {
  bucket::LimitSpec keyed = limit("b", 6);
  keyed.per_key = true;
  const std::vector<bucket::LimitSpec> before{limit("a"), limit("b"), limit("old")};
  const std::vector<bucket::LimitSpec> file{limit("a"), keyed, limit("c")};
  const LimitChanges changes = limit_changes(before, file, true);
  CHECK(diff_text(changes) ==
        "created c: rate 1/s, burst 5\n"
        "changed b: per - -> key, burst 5 -> 6\n"
        "deleted old: rate 1/s, burst 5\n");
  const json told = diff_json(changes);
  CHECK(told["changed"][0]["name"] == "b");
  CHECK(told["changed"][0]["fields"]["per"] == json({{"from", nullptr}, {"to", "key"}}));
  CHECK(told["created"][0]["fields"]["burst"]["to"] == "5");
  CHECK(told["deleted"][0]["name"] == "old");
  CHECK(limit_changes(before, before, true).empty());
  CHECK(diff_text({}) == "nothing to change\n");
}

TEST_CASE("classes in another order are no change") {
  bucket::LimitSpec file = limit("a");
  file.priorities = {{.name = "interactive", .reserved = 0}, {.name = "batch", .reserved = 500}};
  bucket::LimitSpec told = file;
  std::swap(told.priorities[0], told.priorities[1]);
  CHECK(limit_changes(std::vector{told}, std::vector{file}, true).empty());
}

}  // namespace brigade::cli::limit_changes_test
