#include "cli/adaptation_table.h"

#include <cmath>
#include <string>
#include <utility>

#include "cli/rate_unit.h"

namespace brigade::cli {
namespace {

// Whole numbers from 10 on, since these figures change from second to second.
std::string rough_text(double value) {
  return number_text(value >= 10 ? std::round(value) : std::round(10 * value) / 10);
}

std::string whole_text(const json& object, const char* key) {
  return number_text(std::floor(number_at(object, key)));
}

// "41/44 slots (4..400)", "7 in use by 3 keys, lowest 5 slots (1..64)".
std::string slots_text(const json& limit) {
  const json& slots = at(limit, "slots");
  const json& adapt = at(limit, "adapt");
  const std::string range =
      adapt.is_object() ? " (" + whole_text(adapt, "min") + ".." + whole_text(adapt, "max") + ")"
                        : "";
  if (!at(limit, "per").is_string()) {
    const bool known = number_at(slots, "allowed") > 0;
    return whole_text(slots, "in_use") + "/" + (known ? whole_text(slots, "allowed") : "?") +
           " slots" + range;
  }
  const std::string keys = whole_text(slots, "keys");
  const std::string each = at(adapt, "now").is_object()
                               ? "lowest " + whole_text(at(adapt, "now"), "limit") + " slots"
                               : whole_text(slots, "in_flight") + " slots each";
  return whole_text(slots, "in_use") + " in use by " + keys + (keys == "1" ? " key, " : " keys, ") +
         each + range;
}

// "212/s (5..500)", in the unit of the declared rate.
std::string adapted_rate_text(const json& adapt) {
  const RateUnit unit = unit_of(number_at(adapt, "max"));
  const auto amount = [&unit](const json& object, const char* key) {
    return object.is_object() ? rough_text(number_at(object, key) * unit.seconds) : "?";
  };
  return amount(at(adapt, "now"), "limit") + "/" + unit.name + " (" + amount(adapt, "min") + ".." +
         amount(adapt, "max") + ")";
}

std::string present_text(const json& limit) {
  const json& slots = at(limit, "slots");
  const json& now = at(at(limit, "adapt"), "now");
  std::vector<std::string> parts{slots.is_object() ? slots_text(limit)
                                                   : adapted_rate_text(at(limit, "adapt"))};
  if (const double ms = number_at(now.is_object() ? now : slots, "latency_ms"); ms > 0) {
    parts.push_back(rough_text(ms) + " ms");
  }
  if (const double ms = number_at(now, "unloaded_latency_ms"); ms > 0) {
    parts.push_back("unloaded " + rough_text(ms));
  }
  return joined(parts);
}

std::string why_text(const json& limit) {
  const json& slots = at(limit, "slots");
  const json& now = at(at(limit, "adapt"), "now");
  const json& watch = at(at(limit, "adapt"), "watch");
  std::vector<std::string> parts;
  if (now.is_object()) {
    parts.push_back(text_at(now, "why"));
    if (text_at(now, "reason") != "start") {
      parts.back() += " (" + span_text(number_at(now, "since_move_s")) + " ago)";
    }
  } else if (flag_at(slots, "pinned")) {
    parts.emplace_back("pinned by an override");
  }
  if (at(watch, "problem").is_string()) {
    parts.push_back(text_at(watch, "problem"));
  } else if (text_at(watch, "state") == "sampled") {
    for (const char* resource : {"cpu", "memory", "network", "stalls"}) {
      if (const double used = std::round(100 * number_at(watch, resource)); used > 0) {
        parts.push_back(std::string(resource) + " " + number_text(used) + "%");
      }
    }
  }
  for (const auto& [key, text] :
       {std::pair("waiting", " waiting"), std::pair("unknown", " held since a crash"),
        std::pair("expired_total", " expired")}) {
    if (number_at(slots, key) > 0) {
      parts.push_back(whole_text(slots, key) + text);
    }
  }
  return or_dash(joined(parts));
}

}  // namespace

Table adaptation_table(const std::vector<json>& limits) {
  Table table({{"LIMIT"}, {"NOW", Align::kProse}, {"WHY", Align::kProse}});
  for (const json& limit : limits) {
    if (at(limit, "slots").is_object() || at(limit, "adapt").is_object()) {
      table.row({text_at(limit, "name"), present_text(limit), why_text(limit)});
    }
  }
  return table;
}

}  // namespace brigade::cli
