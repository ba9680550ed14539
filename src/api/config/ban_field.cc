#include "api/config/ban_field.h"

#include "base/duration_text.h"

namespace brigade::api {

YamlFields::Field ban_field(YamlFields& reader, bucket::BanSpec& ban) {
  return [&](const YamlNode& node) {
    if (node.is_nothing()) {
      return;
    }
    const auto count = [](std::string_view text) {
      return base::parse_whole(text, 1, bucket::kBanAfterMax);
    };
    const auto factor = [](std::string_view text) {
      return base::parse_whole(base::without_times(text), 2, bucket::kBanGrowMax);
    };
    const auto time = [](std::string_view text) { return base::read_period(text); };
    const std::size_t before = reader.mistakes().count();
    reader.map(node, "after: 20",
               {{"after", reader.parsed(ban.after, "a number of refusals", count)},
                {"within", reader.parsed(ban.within, "a duration", time)},
                {"for", reader.parsed(ban.lasts, "a duration", time)},
                {"grow", reader.parsed(ban.grow, "a whole factor", factor)},
                {"max", reader.parsed(ban.longest, "a duration", time)}});
    const bool complete = ban.enabled() && ban.within.count() > 0 && ban.lasts.count() > 0;
    if (reader.mistakes().count() == before && !complete) {
      reader.fail(node, "expected three values above 0, as in {after: 20, within: 1m, for: 15m}");
    }
  };
}

}  // namespace brigade::api
