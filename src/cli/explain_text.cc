#include "cli/explain_text.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "cli/adaptation_table.h"
#include "cli/answer_text.h"
#include "cli/server_load.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

std::string utc_time_text(double ms) {
  return utc_text(ms, "%F %T UTC");
}

// "by ann, until 2026-03-01 12:00:00 UTC: trial"
std::string explained_override(const json& override_, const std::string& layer = {}) {
  const std::string author = text_at(override_, "author");
  const std::string reason = text_at(override_, "reason");
  const double expires_ms = number_at(override_, "expires_ms");
  return (layer == "plan" ? "a plan set" : "an override") +
         (author.empty() ? "" : " by " + author) +
         (expires_ms > 0 ? ", until " + utc_time_text(expires_ms) : ", without expiry") +
         (reason.empty() ? "" : ": " + reason);
}

std::string explained_terms(const json& terms) {
  std::vector<std::string> parts;
  if (const std::string plan = text_at(terms, "plan"); !plan.empty()) {
    parts.push_back("plan " + plan);
  }
  for (const char* flag : {"blocked", "exempt"}) {
    if (flag_at(terms, flag)) {
      parts.emplace_back(flag);
    }
  }
  if (const std::string rate = text_at(terms, "rate"); !text_at(terms, "window").empty()) {
    parts.push_back("quota " + rate);
  } else if (flag_at(terms, "sliding")) {
    parts.push_back("rate " + rate + " in a sliding window");
  } else if (!rate.empty()) {
    parts.push_back("rate " + rate + ", burst " + number_text(number_at(terms, "burst")));
  }
  if (const double overage = number_at(terms, "overage"); overage > 0) {
    parts.push_back("overage " + number_text(overage));
  }
  if (flag_at(terms, "regional")) {
    parts.emplace_back("regional");
  }
  if (flag_at(terms, "count_all")) {
    parts.emplace_back("all use is counted");
  }
  if (std::string start = start_text(terms); !start.empty()) {
    parts.push_back(std::move(start));
  }
  if (const double slots = number_at(terms, "in_flight"); slots > 0) {
    parts.push_back("in_flight " + number_text(slots));
  }
  return joined(parts);
}

std::string explained_source(const json& terms) {
  const std::string source = text_at(terms, "source");
  if (source == "override") {
    const auto& layers = list_at(terms, "layers");
    return explained_override(at(terms, "override"),
                              layers.empty() ? "" : text_at(layers.front(), "layer"));
  }
  if (source == "pattern") {
    const std::string pattern = text_at(terms, "pattern");
    return "the limit's match" + (pattern.empty() ? "" : ", " + pattern);
  }
  return source == "keys" ? "the limit's keys" : source.empty() ? "" : "the limit";
}

// Highest first. Nothing if the key has only its limit's terms, or one entry of it.
std::vector<std::string> explained_layers(const json& terms) {
  std::vector<std::string> lines;
  for (const json& layer : list_at(terms, "layers")) {
    const std::string pattern = text_at(layer, "pattern");
    lines.push_back(text_at(layer, "layer") + (pattern.empty() ? "" : " " + pattern) + ": " +
                    settings_text(layer) +
                    (at(layer, "reason").is_string()
                         ? " (" + explained_override(layer, text_at(layer, "layer")) + ")"
                         : ""));
  }
  return lines.size() > 2 || text_at(terms, "source") == "override" ? lines
                                                                    : std::vector<std::string>();
}

std::string explained_tokens(const json& left) {
  if (!at(left, "remaining").is_number()) {
    return {};
  }
  const double remaining = number_at(left, "remaining");
  std::vector<std::string> parts{number_text(remaining) + (remaining < 0 ? " (in debt)" : "")};
  if (at(left, "next_in_ms").is_number()) {
    parts.push_back("more in " + milliseconds_text(number_at(left, "next_in_ms")));
  }
  if (const double full_ms = number_at(left, "full_in_ms"); at(left, "full_in_ms").is_number()) {
    parts.push_back(full_ms > 0 ? "full in " + milliseconds_text(full_ms) : "full");
  }
  return joined(parts);
}

// "54,321 of 100,000"
std::string part_text(double part, double whole) {
  return grouped_text(part) + (whole > 0 ? " of " + grouped_text(whole) : "");
}

std::string explained_amount(double used, double error, double quota) {
  return part_text(used, quota) + (error > 0 ? ", give or take " + grouped_text(error) : "");
}

std::string explained_credit(const json& left, const json& use) {
  const double credit = number_at(use.is_object() ? use : left, "credit");
  const double ending = number_at(left, "window_credit");
  const double used = number_at(use, "credit_used");
  return credit + used == 0
             ? ""
             : grouped_text(credit) +
                   (ending > 0 ? ", of which " + grouped_text(ending) + " end with the window"
                               : "") +
                   (used > 0 ? "; " + grouped_text(used) + " used in this window" : "");
}

std::string explained_last_period(const json& use) {
  const json& window = at(use, "previous_window");
  if (!at(use, "previous").is_number() || !window.is_object()) {
    return {};
  }
  const json& terms = at(use, "previous_terms");
  std::vector<std::string> parts{explained_amount(
      number_at(use, "previous"), number_at(use, "previous_error"), number_at(terms, "quota"))};
  if (const std::string plan = text_at(terms, "plan"); !plan.empty()) {
    parts.push_back("plan " + plan);
  }
  for (const auto& [field, what] : {std::pair("previous_credit_used", " of credit"),
                                    std::pair("previous_overage", " overage")}) {
    if (number_at(use, field) > 0) {
      parts.push_back(grouped_text(number_at(use, field)) + what);
    }
  }
  parts.push_back("until " + utc_time_text(number_at(window, "ends_ms")));
  return joined(parts);
}

// A blocked key has no quota now, so it is shown with that of its last request.
std::string explained_use(const json& use) {
  const double quota = number_at(use, "quota");
  return !use.is_object()
             ? ""
             : explained_amount(number_at(use, "used"), number_at(use, "error"),
                                quota > 0 ? quota : number_at(at(use, "terms"), "quota"));
}

// Nothing if there is no text.
std::string labelled_line(std::string label, const std::string& text) {
  constexpr std::size_t kLabelWidth = 14;
  label.resize(kLabelWidth, ' ');
  return text.empty() ? "" : label + printable(text) + '\n';
}

// What follows the use, which is missing if the leader did not tell it in time.
std::string lines_beside_use(const json& answer) {
  const json& use = at(answer, "use");
  const json& left = at(answer, "left");
  const double overage = number_at(use.is_object() ? use : left, "overage");
  const double allowed = number_at(at(answer, "terms"), "overage");
  return labelled_line("credit", explained_credit(left, use)) +
         labelled_line("overage", overage + allowed == 0
                                      ? ""
                                      : part_text(overage, allowed) + " served in this window") +
         labelled_line("last period", explained_last_period(use));
}

std::string explained_subject(const json& answer) {
  const std::string key = text_at(answer, "key");
  return printable(text_at(answer, "limit")) + (key.empty() ? "" : ", key " + shown_key(key)) +
         ": ";
}

std::string explained_slots(const json& left) {
  return at(left, "slots").is_number() ? number_text(number_at(left, "free_slots")) + " of " +
                                             number_text(number_at(left, "slots")) + " free"
                                       : "";
}

std::string explained_waiting(const json& answer) {
  const json& waiting = at(answer, "waiting");
  const double requests = number_at(waiting, "requests");
  return requests == 0
             ? ""
             : grouped_text(requests) + (requests == 1 ? " request" : " requests") +
                   (text_at(answer, "key").empty() ? "" : " of all keys") + ", the longest for " +
                   milliseconds_text(number_at(waiting, "longest_ms"));
}

std::string explained_adaptation(const json& adapt) {
  if (!adapt.is_object()) {
    return {};
  }
  const std::string unit = text_at(adapt, "unit") == "slots" ? " slots" : "/s";
  std::string range = "between " + number_text(number_at(adapt, "min")) + " and " +
                      number_text(number_at(adapt, "max")) + unit;
  const json& now = at(adapt, "now");
  if (!now.is_object()) {
    return range;
  }
  return range + (number_at(now, "controllers") > 1 ? ", the lowest key is at " : ", now ") +
         number_text(number_at(now, "limit")) + " (" + text_at(now, "why") + ")";
}

std::string explained_refusal(const json& answer) {
  const json& last = at(answer, "last_refusal");
  if (!last.is_object()) {
    return "none since " + utc_time_text(number_at(answer, "refusals_since_ms"));
  }
  const double at_ms = number_at(last, "at_ms");
  const std::string by = text_at(last, "by");
  const std::string key = text_at(last, "by_key");
  const std::string other = !last.contains("by")
                                ? ""
                                : "by " + (by.empty() ? "another limit" : by) +
                                      (key.empty() ? "" : ", key " + shown_key(key) + ",") +
                                      " in the same request: ";
  const std::string reason = text_at(last, "reason");
  return other + reason_text(reason, text_at(last, "priority")) +
         (reason == "pool_busy" ? "" : ", cost " + number_text(number_at(last, "cost"))) + ", at " +
         text_at(last, "node") + ", " + utc_time_text(at_ms) + " (" +
         span_text((number_at(answer, "as_of_ms") - at_ms) / 1000) + " ago)" +
         (flag_at(last, "shadow") ? ", admitted by shadow mode" : "");
}

std::string explained_owner(const json& answer) {
  const json& owner = at(answer, "decided_by");
  const std::string kind = text_at(answer, "kind");
  const std::string suffix = kind.empty() ? "" : " (" + kind + " limit)";
  if (!at(owner, "shard").is_number()) {
    return kind == "ceilings" ? "each node alone" : "the leader of each key's shard" + suffix;
  }
  const std::string shard = "shard " + number_text(number_at(owner, "shard"));
  const std::string leader = text_at(owner, "leader");
  const std::string who =
      leader.empty() ? shard + ", which has no leader" : leader + ", the leader of " + shard;
  return (kind == "spread" ? "each node, from a share given by " : "") + who + suffix;
}

std::string explained_resize(const json& resize, double as_of_ms) {
  return "Resized from " + number_text(number_at(resize, "from")) + " to " +
         number_text(number_at(resize, "to")) + ", " +
         span_text((as_of_ms - number_at(resize, "at_ms")) / 1000) +
         " ago: " + text_at(resize, "why") + ".";
}

std::string explained_shares(const json& answer) {
  Table table(with_load_columns({{"NODE"},
                                 {"SIZE", Align::kRight},
                                 {"RATE/S", Align::kRight},
                                 {"LEVEL", Align::kRight},
                                 {"DEMAND/S", Align::kRight},
                                 {"FORECAST/S", Align::kRight}},
                                {}));
  std::string reasons;
  for (const json& share : list_at(answer, "shares")) {
    const std::string node = text_at(share, "node");
    std::vector<std::string> cells{node};
    for (const char* name : {"size", "rate_per_s", "level", "offered_per_s", "forecast"}) {
      cells.push_back(at(share, name).is_number() ? number_text(number_at(share, name)) : "-");
    }
    table.row(with_load_cells(std::move(cells), at(share, "load"), {}));
    const json& by_hand = at(share, "override");
    reasons += printable(node + ": " + text_at(share, "why") +
                         (by_hand.is_object() ? " It has " + explained_override(by_hand) : "")) +
               '\n';
    if (const json& resize = at(share, "last_resize"); resize.is_object()) {
      reasons += std::string(printable(node).size() + 2, ' ') +
                 printable(explained_resize(resize, number_at(answer, "as_of_ms"))) + '\n';
      if (const std::string rule = text_at(resize, "why_wanted"); !rule.empty()) {
        reasons += std::string(printable(node).size() + 2, ' ') +
                   printable("It wanted " + rule + ". Fitted into the limit, it got " +
                             number_text(number_at(resize, "to")) + ".") +
                   '\n';
      }
    }
  }
  return table.empty() ? "" : '\n' + table.text() + '\n' + reasons;
}

// Whether the limit has nothing to say about the key but its own terms.
bool is_untouched(const json& answer) {
  const json& left = at(answer, "left");
  const json& use = at(answer, "use");
  const json& terms = at(answer, "terms");
  const bool is_quota = !text_at(terms, "window").empty();
  return text_at(answer, "state") == "ok" && text_at(terms, "source") == "limit" &&
         list_at(terms, "layers").size() <= 1 && left.is_object() &&
         number_at(left, "remaining") == number_at(terms, "burst") &&
         at(left, "free_slots") == at(left, "slots") && (use.is_object() || !is_quota) &&
         number_at(use, "used") + number_at(use, "previous") + number_at(use, "credit") == 0 &&
         at(answer, "last_refusal").is_null() && list_at(answer, "silent_nodes").empty();
}

}  // namespace

Outcome explain_outcome(const json& answer) {
  Outcome outcome{.out = explained_subject(answer) + printable(text_at(answer, "summary")) + '\n',
                  .err = warnings_text(texts_at(answer, "warnings"))};
  const auto line = [&](const char* label, const std::string& text) {
    outcome.out += labelled_line(label, text);
  };
  const auto time_at = [](const json& object, const char* name) {
    return at(object, name).is_number() ? utc_time_text(number_at(object, name)) : "";
  };
  const json& left = at(answer, "left");
  const json& pin = at(answer, "pin");
  line("terms", explained_terms(at(answer, "terms")));
  line("from", explained_source(at(answer, "terms")));
  const char* label = "layers";
  for (const std::string& layer : explained_layers(at(answer, "terms"))) {
    line(std::exchange(label, ""), layer);
  }
  line("mode", flag_at(answer, "shadow") ? "shadow: refusals are only counted" : "");
  line("adapts", at(answer, "ceilings").is_array() ? "at each node, to its own server"
                                                   : explained_adaptation(at(answer, "adapt")));
  if (pin.is_object()) {
    line("pinned", "at " + number_text(number_at(pin, "pin")) + " by " + explained_override(pin));
  }
  line("left", explained_tokens(left));
  label = "advances";
  for (const json& advance : list_at(answer, "advances")) {
    line(std::exchange(label, ""), number_text(number_at(advance, "tokens")) + " went to " +
                                       text_at(advance, "holder") + ", until " +
                                       time_at(advance, "ends_ms"));
  }
  line("used", explained_use(at(answer, "use")));
  outcome.out += lines_beside_use(answer);
  std::vector<std::string> thresholds;
  for (const json& percent : list_at(at(answer, "terms"), "notify_at")) {
    thresholds.push_back(percent.dump() + "%");
  }
  if (at(at(answer, "terms"), "notify_credit") == true) {
    thresholds.emplace_back("the end of its credit");
  }
  line("notices at", joined(thresholds));
  line("window ends", time_at(left, "window_ends_ms"));
  line("slots", explained_slots(left));
  line("waiting", explained_waiting(answer));
  line("ban ends", time_at(at(answer, "ban"), "ends_ms"));
  line("pause ends", time_at(at(answer, "pause"), "ends_ms"));
  line("last refusal", explained_refusal(answer));
  if (const auto silent = texts_at(answer, "silent_nodes"); !silent.empty()) {
    line("not known", "refusals at " + joined(silent) + " (no answer)");
  }
  line("decided by", explained_owner(answer));
  outcome.out += ceilings_text(answer) + explained_shares(answer);
  const bool unread =
      text_at(answer, "state") == "unknown" && at(at(answer, "decided_by"), "shard").is_number();
  outcome.exit_code = unread ? kFailed : kOk;
  return outcome;
}

std::string use_text(const json& answer) {
  const json& use = at(answer, "use");
  return explained_subject(answer) + "used " + explained_use(use) + '\n' +
         lines_beside_use(answer) +
         labelled_line("window ends", utc_time_text(number_at(at(use, "window"), "ends_ms")));
}

Outcome explain_key_outcome(const json& answer) {
  Outcome all{.err = warnings_text(texts_at(answer, "warnings"))};
  const auto& limits = list_at(answer, "limits");
  std::vector<std::string> untouched;
  for (const json& limit : limits) {
    if (limits.size() > 1 && is_untouched(limit)) {
      untouched.push_back(text_at(limit, "limit"));
      continue;
    }
    const Outcome one = explain_outcome(limit);
    all.out += (all.out.empty() ? "" : "\n") + one.out;
    all.err += one.err;
    all.exit_code = std::max(all.exit_code, one.exit_code);
  }
  if (!untouched.empty()) {
    all.out += (all.out.empty() ? "" : "\n") +
               printable("The key has a full bucket, no terms of its own and no refusal in: " +
                         joined(untouched)) +
               '\n';
  }
  all.out = all.out.empty() ? "no limit has `per: key`\n" : all.out;
  return all;
}

}  // namespace brigade::cli
