#include "cli/answer_text.h"

#include <array>
#include <ctime>
#include <string_view>
#include <utility>

#include "cli/flags.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

std::string expiry_text(const json& override_, double now_ms) {
  const double expires_ms = number_at(override_, "expires_ms");
  if (expires_ms <= 0) {
    return "never";
  }
  return expires_ms <= now_ms ? "expired" : "in " + span_text((expires_ms - now_ms) / 1000);
}

// As this machine's clock shows it.
std::string time_text(double ms) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm local{};
  std::array<char, 32> text{};
  localtime_r(&seconds, &local);
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &local)};
}

}  // namespace

std::string start_text(const json& terms) {
  std::vector<std::string> parts;
  if (const json& day = at(terms, "starts_on"); !day.is_null()) {
    parts.push_back("starts_on " + (day.is_string() ? day.get<std::string>() : day.dump()));
  }
  if (const std::string zone = text_at(terms, "time_zone"); !zone.empty()) {
    parts.push_back("time_zone " + zone);
  }
  return joined(parts);
}

std::string settings_text(const json& override_) {
  std::vector<std::string> settings;
  for (const char* key : {"pin", "min", "max"}) {
    if (at(override_, key).is_number()) {
      settings.push_back(std::string(key) + " " + number_text(number_at(override_, key)));
    }
  }
  if (const std::string rate = text_at(override_, "rate"); rate == "0") {
    settings.emplace_back("blocked");
  } else if (const std::string window = text_at(override_, "window"); !window.empty()) {
    settings.push_back("quota " + number_text(number_at(override_, "burst")) + "/" + window);
  } else if (!rate.empty()) {
    settings.push_back("rate " + rate + ", burst " + number_text(number_at(override_, "burst")));
  }
  if (const double slots = number_at(override_, "in_flight"); slots > 0) {
    settings.push_back("in_flight " + number_text(slots));
  }
  if (const std::string plan = text_at(override_, "plan"); !plan.empty()) {
    settings.push_back((text_at(override_, "layer") == "next" ? "afterwards plan " : "plan ") +
                       plan + (flag_at(override_, "plan_missing") ? " (missing)" : ""));
  }
  if (flag_at(override_, "exempt")) {
    settings.emplace_back("exempt");
  }
  if (std::string start = start_text(override_); !start.empty()) {
    settings.push_back(std::move(start));
  }
  if (flag_at(override_, "freeze")) {
    settings.emplace_back("freeze");
  }
  if (flag_at(override_, "no_lend")) {
    settings.emplace_back("no-lend");
  }
  if (flag_at(override_, "no_borrow")) {
    settings.emplace_back("no-borrow");
  }
  return joined(settings);
}

std::string utc_text(double ms, const char* format) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm utc{};
  std::array<char, 64> text{};
  gmtime_r(&seconds, &utc);
  return {text.data(), std::strftime(text.data(), text.size(), format, &utc)};
}

std::string reason_text(const std::string& reason, const std::string& priority) {
  if (!priority.empty() && reason == "too_costly") {
    return "too costly (the cost is more than the priority " + printable(priority) +
           " may take from a full bucket)";
  }
  if (!priority.empty() && reason == "empty") {
    return "too few tokens for the priority " + printable(priority);
  }
  constexpr std::array<std::pair<std::string_view, std::string_view>, 11> kTexts{{
      {"empty", "too few tokens"},
      {"blocked", "blocked (its rate is 0)"},
      {"banned", "banned (it was refused too often)"},
      {"paused", "paused by a client"},
      {"too_costly", "too costly (the cost is more than the bucket can hold)"},
      {"no_slot", "no free slot"},
      {"too_many_keys", "too many keys (max_keys or --memory-max is reached)"},
      {"queue_full", "too many requests wait"},
      {"unavailable", "no node could decide"},
      {"server_busy", "the node's server is busy"},
      {"pool_busy", "the server's pool is full"},
  }};
  for (const auto& [name, text] : kTexts) {
    if (name == reason) {
      return std::string(text);
    }
  }
  return printable(reason);
}

Outcome acquire_outcome(const json& answer) {
  const bool admitted = flag_at(answer, "admitted");
  Outcome outcome{.exit_code = admitted ? kOk : kNegative};
  const std::string reason = text_at(answer, "reason");
  if (admitted) {
    outcome.out = "admitted";
  } else if (number_at(answer, "retry_after_ms") <= -2) {
    outcome.out = "refused for good: " +
                  (reason.empty() ? "the limit or key is blocked, or the cost exceeds the burst"
                                  : reason_text(reason, text_at(answer, "priority")));
  } else if (!reason.empty() && reason != "empty") {
    outcome.out = "refused: " + reason_text(reason) + ", retry after " +
                  milliseconds_text(number_at(answer, "retry_after_ms"));
  } else {
    const bool charged = at(answer, "overdraft").is_number();
    outcome.out =
        (charged ? "charged above the limit, which admits again after " : "refused, retry after ") +
        milliseconds_text(number_at(answer, "retry_after_ms"));
  }
  if (const std::string limit = text_at(answer, "refused_by"); !limit.empty()) {
    outcome.out += ", by " + printable(limit);
  }
  if (admitted || reason != "server_busy") {  // a ceiling does not look at the bucket
    outcome.out += ", remaining " + number_text(number_at(answer, "remaining"));
  }
  if (const std::string source = text_at(answer, "source"); !source.empty()) {
    outcome.out +=
        ", source " + printable(source) + (source == "shadow" ? ": it would refuse" : "");
  }
  if (const std::string reservation = text_at(answer, "reservation"); !reservation.empty()) {
    outcome.out += ", reservation " + printable(reservation);
  }
  if (const double overdraft = number_at(answer, "overdraft"); overdraft > 0) {
    outcome.out += ", not charged " + number_text(overdraft);
  }
  outcome.out += '\n';
  return outcome;
}

Outcome wait_note(const json& limit, long long wait_ms) {
  const std::string allowed = text_at(at(limit, "queue"), "max_wait");
  const std::string name = text_at(limit, "name");
  if (allowed.empty() || milliseconds_of(allowed) >= wait_ms) {
    return {};
  }
  const bool none = milliseconds_of(allowed) == 0;
  return {.exit_code = kOk,
          .out = {},
          .err = printable("brigade: " + name + " lets no request wait" +
                           (none ? "" : " longer than " + allowed) + "; `queue: {max_wait: " +
                           milliseconds_text(static_cast<double>(wait_ms)) +
                           "}` in its declaration would allow it") +
                 '\n'};
}

Outcome settle_outcome(const json& answer) {
  return {.exit_code = kOk,
          .out = "settled, refunded " + number_text(number_at(answer, "refunded")) +
                 ", overdraft " + number_text(number_at(answer, "overdraft")) + '\n',
          .err = {}};
}

std::string warnings_text(const std::vector<std::string>& warnings) {
  std::string text;
  for (const std::string& warning : warnings) {
    text += "brigade: warning: " + printable(warning) + '\n';
  }
  return text;
}

Outcome done_outcome(const std::string& what, const json& answer) {
  Outcome outcome{.out = printable(what) + '\n'};
  if (const auto laggards = texts_at(answer, "laggards"); !laggards.empty()) {
    outcome.exit_code = kNegative;
    outcome.err = "brigade: committed, but not served yet by " + printable(joined(laggards)) + '\n';
  }
  outcome.err += warnings_text(texts_at(answer, "warnings"));
  return outcome;
}

Outcome override_outcome(const std::string& what, const json& answer) {
  Outcome outcome = done_outcome(what, answer);
  const auto add = [&](const char* verb, const json& layer) {
    outcome.out += printable(verb + text_at(layer, "layer") + ": " + settings_text(layer) + " (" +
                             text_at(layer, "reason") + ")") +
                   '\n';
  };
  // To clear a key's only layer needs no more words, unless that is a customer's plan.
  const bool cleared_one = flag_at(answer, "cleared") && list_at(answer, "removed").size() == 1;
  for (const json& layer : list_at(answer, "removed")) {
    if (!cleared_one || !list_at(answer, "layers").empty() || layer.contains("plan")) {
      add("removed the layer ", layer);
    }
  }
  for (const json& layer : list_at(answer, "layers")) {
    if (text_at(layer, "layer") != text_at(answer, "layer")) {
      add("kept the layer ", layer);
    }
  }
  return outcome;
}

Outcome transfer_outcome(const json& answer) {
  return {.exit_code = kOk,
          .out = "moved " + number_text(number_at(answer, "tokens")) + " tokens\n",
          .err = {}};
}

std::string events_text(const json& answer) {
  Table table({{"TIME"}, {"WHO"}, {"LIMIT"}, {"FROM"}, {"TO"}, {"AT NODE"}});
  for (const json& one : list_at(answer, "events")) {
    const std::string member = text_at(one, "member");
    const std::string key = text_at(one, "key");
    table.row({time_text(number_at(one, "at_ms")), or_dash(text_at(one, "who")),
               or_dash(text_at(one, "limit") + (member.empty() ? "" : " on " + member) +
                       (key.empty() ? "" : ", key " + shown_key(key))),
               or_dash(text_at(one, "from")), or_dash(text_at(one, "to")), text_at(one, "node")});
  }
  return table.empty() ? "no events\n" : table.text();
}

Outcome overrides_outcome(const json& answer, double now_ms) {
  Table table({{"LIMIT"}, {"NODE"}, {"OVERRIDE"}, {"EXPIRES"}, {"AUTHOR"}, {"REASON"}});
  for (const json& one : list_at(answer, "overrides")) {
    const std::string key = text_at(one, "key");
    const auto add = [&](const std::string& label, const json& layer) {
      table.row({text_at(one, "limit"),
                 key.empty() ? or_dash(text_at(one, "node")) : "key " + shown_key(key),
                 label + settings_text(layer), expiry_text(layer, now_ms),
                 or_dash(text_at(layer, "author")), or_dash(text_at(layer, "reason"))});
    };
    if (list_at(one, "layers").size() < 2) {
      add("", one);
      continue;
    }
    for (const json& layer : list_at(one, "layers")) {
      add(text_at(layer, "layer") + ": ", layer);
    }
  }
  return {.exit_code = kOk,
          .out = table.empty() ? "no overrides\n" : table.text(),
          .err = warnings_text(texts_at(answer, "warnings"))};
}

}  // namespace brigade::cli
