#include "cli/show_tables.h"

#include <algorithm>
#include <cmath>

#include "cli/adaptation_table.h"
#include "cli/answer_text.h"
#include "cli/loans_table.h"
#include "cli/rate_unit.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr auto kLeft = Align::kLeft;
constexpr auto kRight = Align::kRight;

std::string number(const json& object, const char* key) {
  return at(object, key).is_number() ? number_text(number_at(object, key)) : "-";
}

// In the unit of the limit's own rate, a share's too.
RateUnit limit_unit(const json& limit) {
  return unit_of(number_at(at(limit, "configured"), "rate_per_s"));
}
std::string rate(const json& object, RateUnit unit) {
  return at(object, "rate_per_s").is_number() ? rate_text(number_at(object, "rate_per_s"), unit)
                                              : "-";
}

// The ledger of a limit whose rate adapts keeps the ceiling. A quota that returns all at once, or
// at a rate like 1/365d, would read as 0/s: it is shown as declared.
std::string effective_rate(const json& limit, const json& effective) {
  const json& now = at(at(limit, "adapt"), "now");
  if (now.is_object() && !at(limit, "slots").is_object()) {
    return rate_text(number_at(now, "limit"), limit_unit(limit));
  }
  constexpr double kRounding = 1e-4;  // shares are rounded down
  const double configured = number_at(at(limit, "configured"), "rate_per_s");
  const bool as_declared =
      at(effective, "rate_per_s").is_number() &&
      std::abs(number_at(effective, "rate_per_s") - configured) <= kRounding * configured;
  const std::string declared = text_at(limit, "rate");
  return !declared.empty() && (as_declared || at(limit, "window").is_string())
             ? declared
             : rate(effective, limit_unit(limit));
}

// No node has a share of it.
bool is_elsewhere(const json& limit) {
  const json& spread = at(limit, "spread");
  return spread.is_boolean() && !spread.get<bool>();
}

Table limits_table(const std::vector<json>& limits) {
  Table table({{"LIMIT", kLeft},
               {"MODE", kLeft},
               {"PER", kLeft},
               {"RATE", kRight},
               {"BURST", kRight},
               {"EFF. RATE", kRight},
               {"EFF. BURST", kRight},
               {"SHARD", kRight},
               {"POOL LEVEL", kRight},
               {"KIND", kLeft}});
  for (const json& limit : limits) {
    static const json kNoTokens;
    const bool lacks_rate = text_at(limit, "rate") == "none";
    const json& configured = lacks_rate ? kNoTokens : at(limit, "configured");
    const json& effective = lacks_rate ? kNoTokens : at(limit, "effective");
    const RateUnit unit = limit_unit(limit);
    table.row({text_at(limit, "name"),
               text_at(limit, "mode") + (flag_at(limit, "sliding") ? ", sliding" : "") +
                   (flag_at(limit, "shadow") ? ", shadow" : ""),
               or_dash(text_at(limit, "per")),
               // As it was declared.
               at(limit, "rate").is_string() && !lacks_rate ? text_at(limit, "rate")
                                                            : rate(configured, unit),
               number(configured, "burst"), effective_rate(limit, effective),
               number(effective, "burst"), number(limit, "shard"),
               number_at(at(limit, "pool"), "size") > 0 || !is_elsewhere(limit)
                   ? number(at(limit, "pool"), "level")
                   : "-",
               kind_text(limit)});
  }
  return table;
}

// `limit` is a column of its own when `named`.
void add_buckets(Table& table, const json& limit, bool named) {
  for (const json& bucket : list_at(limit, "buckets")) {
    std::vector<std::string> cells;
    if (named) {
      cells.push_back(text_at(limit, "name"));
    }
    cells.push_back(text_at(bucket, "node"));
    const bool holds = !is_elsewhere(limit) || number_at(bucket, "size") > 0;
    cells.push_back(holds ? rate(bucket, limit_unit(limit)) : "-");
    for (const char* key : {"size", "level", "lent_total", "borrowed_total"}) {
      cells.push_back(holds ? number(bucket, key) : "-");
    }
    for (const char* key : {"admitted_total", "refused_total", "would_refuse_total"}) {
      cells.push_back(number(bucket, key));
    }
    table.row(std::move(cells));
  }
}

// Whether a limit is in shadow, or was.
bool has_shadow(const std::vector<json>& limits) {
  return std::any_of(limits.begin(), limits.end(), [](const json& limit) {
    const auto& buckets = list_at(limit, "buckets");
    return flag_at(limit, "shadow") ||
           std::any_of(buckets.begin(), buckets.end(), [](const json& bucket) {
             return number_at(bucket, "would_refuse_total") > 0;
           });
  });
}

// Without `shadow` it has no column for what would be refused.
Table buckets_table(bool named, bool shadow) {
  std::vector<Column> columns;
  if (named) {
    columns.push_back({"BUCKET", kLeft});
  }
  columns.push_back({"NODE", kLeft});
  for (const char* title : {"RATE", "SIZE", "LEVEL", "LENT", "BORROWED", "ADMITTED", "REFUSED"}) {
    columns.push_back({title, kRight});
  }
  if (shadow) {
    columns.push_back({"WOULD REFUSE", kRight});
  }
  return Table(std::move(columns));
}

}  // namespace

std::string kind_text(const json& limit) {
  const std::string kind = text_at(limit, "kind");
  return kind == "slots" || kind == "ceilings" ? kind + " only" : or_dash(kind);
}

std::string pause_text(const json& limit) {
  const double ends_ms = number_at(at(limit, "pause"), "ends_ms");
  return ends_ms > 0 ? "paused until " + utc_text(ends_ms, "%T") + " UTC" : "";
}

std::string limits_text(const std::vector<json>& limits) {
  if (limits.empty()) {
    return "no limits; declare some with `brigade limit apply FILE`\n";
  }
  const Table adaptation = adaptation_table(limits);
  return limits_table(limits).text() + (adaptation.empty() ? "" : '\n' + adaptation.text());
}

// The first ones: --json has all that nodes remember.
std::string refused_text(const json& answer) {
  constexpr std::size_t kShown = 20;
  Table table({{"KEY", kLeft}, {"REFUSED", kRight}, {"AT LEAST", kRight}});
  const auto& keys = list_at(answer, "keys");
  bool has_cut_key = false;
  for (std::size_t i = 0; i < std::min(keys.size(), kShown); ++i) {
    const std::string key = text_at(keys[i], "key");
    const std::string shown = shown_key(key);
    has_cut_key = has_cut_key || shown != printable_key(key);
    table.row({shown, number(keys[i], "refused"), number(keys[i], "at_least")});
  }
  if (table.empty()) {
    return "no key was refused in the last 10 minutes\n";
  }
  return table.text() +
         (has_cut_key ? "long keys are cut at `...`; --json shows up to 1024 bytes of each\n" : "");
}

std::string buckets_text(const json& limit) {
  const json& pool = at(limit, "pool");
  Table table = buckets_table(false, has_shadow({limit}));
  add_buckets(table, limit, false);
  const std::string held =
      text_at(limit, "kind") == "ceilings" ? "what each node was asked for:\n\n"
      : is_elsewhere(limit)
          ? "kept by shard leaders; what each node was asked for:\n\n"
          : "pool: rate " + rate(pool, limit_unit(limit)) + ", size " + number(pool, "size") +
                ", level " + number(pool, "level") + "\n\n";
  json brief = limit.is_object() ? limit : json::object();
  brief.erase("ceilings");  // all of them follow
  return limits_text({brief}) + "\n" + held + (table.empty() ? "no buckets\n" : table.text()) +
         ceilings_text(limit) + loans_text(limit);
}

std::string all_buckets_text(const std::vector<json>& limits) {
  Table buckets = buckets_table(true, has_shadow(limits));
  for (const json& limit : limits) {
    add_buckets(buckets, limit, true);
  }
  return buckets.empty() ? "" : '\n' + buckets.text();
}

}  // namespace brigade::cli
