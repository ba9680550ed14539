#include "cli/keys_status.h"

#include <doctest/doctest.h>

namespace brigade::cli::keys_status_test {

namespace {

std::string member(const std::string& name, const std::string& keys, const std::string& connection,
                   const std::string& state = "alive", bool plain = false) {
  return R"({"name":")" + name + R"(","state":")" + state + R"(","keys":[)" + keys +
         R"(],"accepts_plain":)" + (plain ? "true" : "false") + R"(,"connection":)" + connection +
         "}";
}

Outcome shown(const std::string& members) {
  return keys_outcome(json::parse(R"({"members":[)" + members + "]}"));
}

std::string last_line(const Outcome& outcome) {
  return outcome.out.substr(outcome.out.find("\n\n") + 2);
}

constexpr const char* kNew = R"("c94bd5a8")";
constexpr const char* kOld = R"("da11c87e")";
const std::string kBoth = std::string(kNew) + "," + kOld;

}  // namespace

TEST_CASE("a rotation is over when every live member has the newest key and uses it") {
  const auto halfway = shown(member("n1", kBoth, "null") + "," + member("n2", kOld, kOld) + "," +
                             member("n3", kOld, "null", "dead"));
  CHECK(halfway.exit_code == kNegative);
  CHECK(halfway.out ==
        "MEMBER  STATE  KEYS                IN THE CLEAR  CONNECTION\n"
        "n1      alive  c94bd5a8, da11c87e  no            -\n"
        "n2      alive  da11c87e            no            da11c87e\n"
        "n3      dead   da11c87e            no            -\n"
        "\n"
        "not everywhere yet: without the newest key c94bd5a8: n2\n");
  const auto copied = shown(member("n1", kBoth, "null") + "," + member("n2", kBoth, kOld));
  CHECK(copied.exit_code == kNegative);
  CHECK(last_line(copied) == "not used everywhere yet: the connection to n2\n");
  const auto done = shown(member("n1", kBoth, "null") + "," + member("n2", kNew, kNew));
  CHECK(done.exit_code == kOk);
  CHECK(last_line(done) == "all have the newest key c94bd5a8\n");
}

TEST_CASE("a cluster that moves over hears who is missing, and at the end what to delete") {
  const auto none = shown(member("n1", "", "null", "alive", true));
  CHECK(none.exit_code == kNegative);
  CHECK(last_line(none) == "no member has keys: `brigade keys new` makes a file of them\n");
  const auto halfway = shown(member("n1", kNew, "null", "alive", true) + "," +
                             member("n2", "", R"("plain")", "alive", true));
  CHECK(halfway.exit_code == kNegative);
  CHECK(last_line(halfway) == "not everywhere yet: without the newest key c94bd5a8: n2\n");
  const auto moved = shown(member("n1", kNew, "null", "alive", true) + "," +
                           member("n2", kNew, kNew, "alive", true));
  CHECK(moved.exit_code == kOk);
  CHECK(last_line(moved) ==
        "all have the newest key c94bd5a8\n"
        "still accepting connections in the clear: n1, n2; delete \"allow plain\" from the "
        "file, and copy it to every node\n");
}

TEST_CASE("files that have nothing to do with each other are told") {
  const auto apart = shown(member("n1", kNew, "null") + "," + member("n2", kOld, "null"));
  CHECK(apart.exit_code == kNegative);
  CHECK(last_line(apart) == "the members have different keys: copy one file to all of them\n");
}

}  // namespace brigade::cli::keys_status_test
