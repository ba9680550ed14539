#include "cli/explain_text.h"

#include <doctest/doctest.h>

namespace brigade::cli::explain_text_test {

TEST_CASE("shares are shown with load, forecast and last resize, or dashes for what is missing") {
  const json answer = json::parse(R"({"limit":"api","as_of_ms":20000,"shares":[
    {"node":"n1","size":60,"rate_per_s":30,"level":5,"offered_per_s":25,"forecast":40.5,
     "load":{"cpu":0.25,"memory_bytes":2097152,"net_in_bps":16384,"net_out_bps":800,
             "request_ms_p99":1.5,"server":{"cpu":0.8,"memory":0.4},"server_request_ms":700.2},
     "why":"So.","last_resize":{"at_ms":8000,"from":30,"to":60,"why":"it had to",
                                "why_wanted":"75: 30 x 2.5"}},
    {"node":"n2","size":40,"rate_per_s":20,"level":40,"offered_per_s":0,"why":"Thus."}]})");
  const std::string text = explain_outcome(answer).out;
  CHECK(text.substr(text.find("\nNODE")) == R"(
NODE  SIZE  RATE/S  LEVEL  DEMAND/S  FORECAST/S  CPU  MEMORY    NETWORK  REQUEST TIME
n1      60      30      5        25        40.5  80%     40%  16 kbit/s        700 ms
n2      40      20     40         0           -    -       -          -             -

n1: So.
    Resized from 30 to 60, 12s ago: it had to.
    It wanted 75: 30 x 2.5. Fitted into the limit, it got 60.
n2: Thus.
)");
}

}  // namespace brigade::cli::explain_text_test
