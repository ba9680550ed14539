// Files of envoyproxy/ratelimit: a text is refused with a place and a reason, or every limit in it
// makes sense.
#include "envoy/rules_files.h"
#include "fuzz/bytes.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::vector<envoy::RulesFile> files{
      {.name = "file", .text = std::string(fuzz::text(data, size))}};
  const auto rules = envoy::read_rules(files);
  if (!rules) {
    fuzz::require(rules.error().message.starts_with("file:"));
    return 0;
  }
  for (const bucket::LimitSpec& spec : rules->specs()) {
    fuzz::require(bucket::validate(spec).has_value() && bucket::meaningful(spec).has_value());
  }
  for (const auto& limit : rules->limits()) {
    const std::vector<envoy::Entry> entries(limit->path.size(), {"key", "value"});
    envoy::MatchBudget budget;
    (void)rules->match(limit->domain, entries, budget);
  }
  return 0;
}
