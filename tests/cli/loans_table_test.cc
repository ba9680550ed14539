#include "cli/loans_table.h"

#include <doctest/doctest.h>

namespace brigade::cli::loans_table_test {

TEST_CASE("loans and breakers are listed by borrower") {
  const json limit = json::parse(R"({
    "buckets":[{"node":"n2","lent_to":[{"node":"n1","total":412.5},{"node":"n3","total":7}]}],
    "breakers":{"unknown":["n3"],"opened":[
      {"node":"n1","peer":"n3","state":"open","opened_total":1,"probe_in_ms":1200},
      {"node":"n2","peer":"n3","state":"half_open","opened_total":3,"probe_in_ms":null},
      {"node":"n2","peer":"n4","state":"open","opened_total":1,"probe_in_ms":null}]}})");
  CHECK(loans_text(limit) == R"(
BORROWER  LENDER  TOKENS  OPENED  BREAKER
n1        n2       412.5       0  closed
n1        n3           -       1  open, probe in 1.2s
n2        n3           -       3  half-open
n2        n4           -       1  open until the lender is back
n3        n2           7       -  -

all other breakers are closed; not known at n3 (no answer)
)");
}

TEST_CASE("nothing is claimed of breakers that the node does not tell of") {
  CHECK(loans_text(json::parse(R"({"buckets":[{"node":"n1"}]})")).empty());
  CHECK(loans_text(json::parse(R"({"breakers":{"opened":[],"unknown":[]}})")) ==
        "\nall circuit breakers are closed\n");
}

}  // namespace brigade::cli::loans_table_test
