#include "node/admin/change_log.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace brigade::node::change_log_test {

std::string texts_of(const ChangeLog& log) {
  std::string all;
  for (const ChangeEvent& event : log.events()) {
    all += event.key + ">" + event.to + "|";
  }
  return all;
}

TEST_CASE("a member that missed the forgetting of a key does not bring the key back") {
  const std::vector<ChangeEvent> earlier{
      {.at_ms = 1, .limit = "api", .to = "keys.a.b c.plan gold, keys.bob.plan gold"},
      {.at_ms = 2, .limit = "api", .key = "a.b c", .to = "blocked (a.b c has not paid)"},
      {.at_ms = 3, .limit = "api", .key = "a.b", .to = "blocked"}};
  ChangeLog missed;
  missed.add(earlier);
  ChangeLog told = missed;
  told.add({{.at_ms = 4, .to = "gone", .forgotten = ChangeEvent::hash_of("a.b c")}});
  told.add(missed.events());
  told.add({{.at_ms = 60'000, .limit = "api", .key = "a.b c", .to = "back"}});
  CHECK(texts_of(told) ==
        ">(about a key that is forgotten)|>(about a key that is forgotten)|a.b>blocked|>gone|"
        "a.b c>back|");
  missed.add(told.events());
  CHECK(texts_of(missed) == texts_of(told));
}

TEST_CASE("an event just after a key was forgotten stays, unless another node has dated it") {
  ChangeLog log;
  log.add({{.at_ms = 4, .node = "n1", .to = "gone", .forgotten = ChangeEvent::hash_of("a")}});
  log.add({{.at_ms = 5, .node = "n1", .limit = "api", .key = "a", .to = "blocked"},
           {.at_ms = 6, .node = "n2", .limit = "api", .key = "a", .to = "plan gold"}});
  CHECK(texts_of(log) == ">gone|a>blocked|>(about a key that is forgotten)|");
}

}  // namespace brigade::node::change_log_test
