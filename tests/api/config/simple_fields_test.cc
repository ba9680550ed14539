#include "bucket/simple_fields.h"

#include <set>
#include <string>
#include <variant>

#include <doctest/doctest.h>

#include "api/config/limits_file.h"
#include "api/http/json_limits.h"
#include "node/types/commands.h"

namespace brigade::api::simple_fields_test {

TEST_CASE("each simple field is read, written, and held back until its cluster version") {
  const std::set<std::string> released{"max_keys",  "shadow",   "keep_keys", "overage",
                                       "count_all", "regional", "protect",   "client_reset"};
  const std::string quota = "limits: [{name: a, per: key, window: day, burst: 5";
  const auto plain = read_limits(quota + "}]", "file");
  REQUIRE(plain);
  for (const bucket::SimpleField& field : bucket::simple_fields()) {
    const std::string name(field.name);
    CAPTURE(name);
    const auto* const flag = std::get_if<bool bucket::LimitSpec::*>(&field.member);
    const std::string value = flag == nullptr ? "7" : plain->front().**flag ? "false" : "true";
    const bool needs_rate = name == "client_reset" || name == "keep_in_memory";
    std::string text = needs_rate ? "limits: [{name: a, per: key, rate: 5/s" : quota;
    const auto limits =
        read_limits(text.append(", ").append(name).append(": ").append(value).append("}]"), "file");
    REQUIRE(limits);
    CHECK(field.is_set(limits->front()));
    CHECK_FALSE(field.is_set(plain->front()));
    const auto again = read_limits(limits_json(*limits), "json");
    REQUIRE(again);
    CHECK((*again == *limits));
    CHECK(node::needed_version(node::Configure{.limits = *limits}) ==
          (released.contains(name) ? node::kOldestVersion : node::kNewestVersion));
  }
}

}  // namespace brigade::api::simple_fields_test
