#include "api/redis/redis_arguments.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <utility>

#include "api/call_texts.h"
#include "api/decision_summary.h"
#include "api/outcome_text.h"
#include "api/retry_times.h"

namespace brigade::api {
namespace {

using base::Tokens;

// Those from kWait to kCall mean something only when tokens are taken.
enum class Option : std::uint8_t {
  kKey,
  kCost,
  kPriority,
  kReason,
  kTerms,
  kWait,
  kWaited,
  kAge,
  kHeld,
  kStay,
  kReserve,
  kId,
  kCharge,
  kSlot,
  kCall,
  kRoute,
  kQueued,
  kStamped,
  kBusy,
  kOptional,
  kSecret
};
constexpr std::array<std::string_view, 21> kOptions{
    "KEY",  "COST",  "PRIORITY", "REASON",  "TERMS", "WAIT",     "WAITED",
    "AGE",  "HELD",  "STAY",     "RESERVE", "ID",    "CHARGE",   "SLOT",
    "CALL", "ROUTE", "QUEUED",   "STAMPED", "BUSY",  "OPTIONAL", "SECRET"};

std::optional<Option> option_named(std::string_view word) {
  for (std::size_t i = 0; i < kOptions.size(); ++i) {
    if (same(word, kOptions[i])) {
      return static_cast<Option>(i);
    }
  }
  return std::nullopt;
}

bool read_waited(std::string_view value, std::optional<base::Duration>& out) {
  out = to_measured(value, base::milliseconds(1));
  return out >= base::Duration::zero();
}

bool read_time(std::string_view value, base::Duration& out) {
  out = to_measured(value, base::milliseconds(1)).value_or(base::Duration(-1));
  return out >= base::Duration::zero();
}

// What is wrong with an option's value; nullptr when nothing is.
const char* read_value(Option option, std::string_view value, node::AcquireRequest& request,
                       SessionOptions& own) {
  switch (option) {
    case Option::kKey:
      request.key = value;
      return nullptr;
    case Option::kPriority:
      request.priority = value;
      return nullptr;
    case Option::kId:
      request.id = value;
      return nullptr;
    case Option::kSlot:
      request.slot_name = value;
      return value.empty() ? "SLOT: expected a name that is not empty" : nullptr;
    case Option::kCall:
      request.call = value;
      return value.empty() || value.size() > kCallNameMax
                 ? "CALL: expected a name of 1 to 128 bytes"
                 : nullptr;
    case Option::kRoute:
      request.arrival.route = node::route_of(value);
      return value.empty() || value.size() > node::Arrival::kRouteMax
                 ? "ROUTE: expected a name of 1 to 256 bytes"
                 : nullptr;
    case Option::kQueued:
      return read_waited(value, request.arrival.queued)
                 ? nullptr
                 : "QUEUED: expected whole milliseconds from 0";
    case Option::kBusy:
      return read_waited(value, request.arrival.busy) ? nullptr
                                                      : "BUSY: expected whole milliseconds from 0";
    case Option::kStamped:
      request.arrival.stamped = to_measured(value, base::milliseconds(1));
      return request.arrival.stamped ? nullptr : "STAMPED: expected whole milliseconds";
    case Option::kCost:
      return to_tokens(value, request.cost)
                 ? nullptr
                 : "COST: expected tokens from 0 to 1.1e12, with at most six decimals";
    case Option::kWaited:
      return read_time(value, request.waited) ? nullptr
                                              : "WAITED: expected whole milliseconds from 0";
    case Option::kAge:
      return read_time(value, request.holding.age) ? nullptr
                                                   : "AGE: expected whole milliseconds from 0";
    case Option::kStay:
      return read_time(value, own.stay) ? nullptr : "STAY: expected whole milliseconds from 0";
    default:  // WAIT
      break;
  }
  std::int64_t ms = 0;
  if (!to_integer(value, ms) || ms < 0 || ms > kWaitMaxMs) {
    return "WAIT: expected milliseconds from 0 to 3600000";
  }
  request.wait = base::milliseconds(ms);
  return nullptr;
}

bool has_value(Option option) {
  return option != Option::kReserve && option != Option::kCharge && option != Option::kReason &&
         option != Option::kTerms && option != Option::kHeld && option != Option::kOptional &&
         option != Option::kSecret;
}

void set_flag(Option option, node::AcquireRequest& request, SessionOptions& own) {
  request.reserve = request.reserve || option == Option::kReserve;
  request.charge = request.charge || option == Option::kCharge;
  request.holding.was_held = request.holding.was_held || option == Option::kHeld;
  own.with_reason = own.with_reason || option == Option::kReason;
  own.with_terms = own.with_terms || option == Option::kTerms;
  own.optional |= option == Option::kOptional ? own.part : 0U;
  own.secret |= option == Option::kSecret ? std::max(own.part, 1U) : 0U;
}

// Takes the options of one limit from `words`. A value may be the word AND or EACH.
std::span<const std::string_view> take_options(std::span<const std::string_view>& words) {
  std::size_t end = 0;
  while (end < words.size() && !same(words[end], "AND") && !same(words[end], "EACH")) {
    const auto option = option_named(words[end]);
    end += option && has_value(*option) ? 2U : 1U;
  }
  end = std::min(end, words.size());
  return std::exchange(words, words.subspan(end)).first(end);
}

}  // namespace

bool to_integer(std::string_view text, std::int64_t& out) {
  // std::from_chars looks for an overflow at every digit, which takes three times as long.
  constexpr std::size_t kDigitsThatFit = 18;
  std::uint64_t value = 0;
  bool plain = !text.empty() && text.size() <= kDigitsThatFit;
  for (std::size_t i = 0; plain && i < text.size(); ++i) {
    const auto digit = static_cast<unsigned>(text[i] - '0');
    plain = digit <= 9;
    value = value * 10 + digit;
  }
  if (plain) [[likely]] {
    out = static_cast<std::int64_t>(value);
    return true;
  }
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc{} && end == text.data() + text.size() && !text.empty();
}

std::optional<base::Duration> to_measured(std::string_view text, base::Duration unit) {
  const bool negative = text.starts_with('-');
  text.remove_prefix(negative ? 1 : 0);
  const std::int64_t most = kMeasuredMax / unit;
  std::int64_t count = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') {
      return std::nullopt;
    }
    count = std::min(most, (count * 10) + (digit - '0'));
  }
  return text.empty() ? std::nullopt : std::optional(unit * (negative ? -count : count));
}

bool to_tokens(std::string_view text, Tokens& out) {
  const std::size_t dot = text.find('.');
  std::int64_t whole = 0;
  // "-0" is a whole number too, and its sign would be lost.
  if (text.contains('-') || !to_integer(text.substr(0, dot), whole) ||
      whole > Tokens::kMaxMicro / Tokens::kMicro - 1) {
    return false;
  }
  std::int64_t micro = 0;
  if (dot != std::string_view::npos) {
    std::string_view decimals = text.substr(dot + 1);
    if (decimals.empty() || decimals.size() > 6 || !to_integer(decimals, micro) || micro < 0) {
      return false;
    }
    for (std::size_t i = decimals.size(); i < 6; ++i) {
      micro *= 10;
    }
  }
  out = Tokens::micro(whole * Tokens::kMicro + micro);
  return true;
}

const char* acquire_form(bool peek) {
  return peek ? "BRIGADE.PEEK limit [KEY k] [SECRET] [COST n] [PRIORITY c] [REASON] [TERMS] "
                "[ROUTE name] [QUEUED ms] [STAMPED ms] [BUSY ms]"
              : "BRIGADE.ACQUIRE limit [KEY k] [SECRET] [COST n] [WAIT ms] [WAITED ms] [AGE ms] "
                "[HELD] [STAY ms] [PRIORITY c] [RESERVE] [ID id] [CHARGE] [REASON] [TERMS] "
                "[SLOT name] [CALL name] [ROUTE name] [QUEUED ms] [STAMPED ms] [BUSY ms]";
}

std::optional<std::string> read_options(std::span<const std::string_view> words,
                                        node::AcquireRequest& request, SessionOptions& own) {
  constexpr std::size_t kShown = 64;
  unsigned seen = 0;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto option = option_named(words[i]);
    if (!option) {
      return "unknown option '" + std::string(words[i].substr(0, kShown)) + "'; expected " +
             acquire_form(request.peek);
    }
    const std::string name(kOptions[static_cast<std::size_t>(*option)]);
    const unsigned bit = 1U << static_cast<unsigned>(*option);
    if ((seen & bit) != 0) {
      return name + " is given twice";
    }
    seen |= bit;
    if (request.peek && *option >= Option::kWait && *option <= Option::kCall) {
      return name + " is not valid for a peek, which takes nothing; expected " +
             acquire_form(request.peek);
    }
    if (*option == Option::kOptional && own.part == 0) {
      return "OPTIONAL: expected only in BRIGADE.ACQUIREALL";
    }
    if (!has_value(*option)) {
      set_flag(*option, request, own);
    } else if (++i == words.size()) {
      return name + ": expected a value after it";
    } else if (const char* wrong = read_value(*option, words[i], request, own)) {
      return wrong;
    }
  }
  if (request.charge && (request.reserve || request.wait > base::Duration::zero())) {
    return std::string("CHARGE: ") + kChargeAlone;
  }
  return std::nullopt;
}

std::optional<std::string> read_several(std::span<const std::string_view> words,
                                        std::vector<node::AcquireRequest>& requests,
                                        SessionOptions& own) {
  std::vector<std::span<const std::string_view>> options;
  for (bool more = true; more;) {
    if (words.empty() || requests.size() == kLimitsAtOnce) {
      return "expected BRIGADE.ACQUIREALL limit [options] [AND limit [options] ...] [EACH "
             "options], with 1 to 32 limits";
    }
    requests.push_back({.limit = words.front()});
    words = words.subspan(1);
    options.push_back(take_options(words));
    more = !words.empty() && same(words.front(), "AND");
    words = words.subspan(words.empty() ? 0 : 1);
  }
  std::vector<std::string_view> all;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    all.assign(options[i].begin(), options[i].end());
    all.insert(all.end(), words.begin(), words.end());
    own.part = 1U << i;
    if (auto wrong = read_options(all, requests[i], own)) {
      return wrong;
    }
    if (requests[i].charge) {
      return "CHARGE: expected only in BRIGADE.ACQUIRE: a charge is taken even if another limit "
             "refuses";
    }
  }
  return std::nullopt;
}

std::optional<std::string> read_settlement(std::span<const std::string_view> words,
                                           node::SettleRequest& request, bool& is_secret) {
  if (!words.empty() && same(words[0], "SLOT")) {
    is_secret = words.size() == 5 && same(words[4], "SECRET");
    if (words.size() != 3 && words.size() != 4 && !is_secret) {
      return "expected BRIGADE.SETTLE SLOT name limit [key [SECRET]]";
    }
    // Its client never heard of the admission, so nothing was used.
    request.slot_name = words[1];
    request.limit = words[2];
    request.key = words.size() > 3 ? words[3] : std::string_view();
    request.actual = Tokens{};
    request.outcome = bucket::Outcome::kIgnore;
    return std::nullopt;
  }
  if (words.size() >= 3 && same(words[words.size() - 2], "OUTCOME")) {
    const auto outcome = read_outcome(words.back());
    if (!outcome) {
      return std::string("OUTCOME: ") + kExpectedOutcome;
    }
    request.outcome = *outcome;
    words = words.first(words.size() - 2);
  }
  const bool has_id = !words.empty() && node::parse(words[0], request.id);
  if (has_id && (words.size() == 2 ? to_tokens(words[1], request.actual.emplace())
                                   : words.size() == 1 && request.id.is_slot())) {
    return std::nullopt;
  }
  return "expected BRIGADE.SETTLE reservation actual_cost [OUTCOME ok|overload|ignore], with the "
         "reservation's whole id; only for a slot may the cost be left out";
}

std::optional<std::string> read_use_report(std::span<const std::string_view> words,
                                           node::SettleRequest& request, bool& is_secret) {
  constexpr const char* kForm =
      "expected BRIGADE.USED limit used CALL name AGE ms [KEY k] [SECRET] [COST n] [ID id] "
      "[UNCHARGED]";
  if (words.size() < 2 || !to_tokens(words[1], request.actual.emplace())) {
    return kForm;
  }
  std::vector<std::string_view> of_call;
  std::int64_t age_ms = -1;
  bool uncharged = false;
  for (std::size_t i = 2; i < words.size(); ++i) {
    const auto option = option_named(words[i]);
    if (same(words[i], "UNCHARGED")) {
      uncharged = true;
      continue;
    }
    if (option == Option::kSecret) {
      is_secret = true;
      continue;
    }
    if (++i == words.size()) {
      return kForm;
    }
    if (option == Option::kKey || option == Option::kCost || option == Option::kId ||
        option == Option::kCall) {
      of_call.insert(of_call.end(), {words[i - 1], words[i]});
    } else if (!same(words[i - 1], "AGE") || age_ms >= 0 || !to_integer(words[i], age_ms) ||
               age_ms < 0 || age_ms > kCallAgeMaxMs) {
      return kForm;
    }
  }
  node::AcquireRequest call;
  SessionOptions unused;
  if (auto wrong = read_options(of_call, call, unused)) {
    return wrong;
  }
  request.limit = words[0];
  request.key = call.key;
  request.report = {.call = call.call,
                    .id = call.id,
                    .cost = call.cost,
                    .age = base::milliseconds(age_ms),
                    .uncharged = uncharged};
  return call.call.empty() || age_ms < 0 ? std::optional<std::string>(kForm) : std::nullopt;
}

}  // namespace brigade::api
