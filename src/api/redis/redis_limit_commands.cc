// The commands that take, settle and renew tokens and slots, pause limits and reset keys
// (docs/reference/redis.md).
#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/call_texts.h"
#include "api/decision_summary.h"
#include "api/http/hash_veil.h"
#include "api/outcome_text.h"
#include "api/pause_answer.h"
#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"
#include "api/retry_times.h"
#include "base/int128.h"
#include "bucket/limit_kind.h"

namespace brigade::api {
namespace {

using node::Tokens;

constexpr std::size_t kShownName = 128;  // no limit has a longer one

constexpr const char* kLimitNotKnown = "UNAVAILABLE this node does not know the limit yet";
constexpr const char* kThrottleForm =
    "CL.THROTTLE key max_burst>=0 count>0 period_seconds>0 [quantity>=0], whole numbers";
constexpr const char* kThrottleBanForm =
    "ERR expected BAN after within_ms for_ms, or BLOCK for_ms, behind the quantity: whole numbers "
    "from 1, to 1000000 refusals and to 3650 days";

const char* refusal_text(node::Verdict verdict) {
  switch (verdict) {
    case node::Verdict::kUnknownLimit:
      return "ERR no such limit; declare it with `brigade limit apply`";
    case node::Verdict::kBadRequest:
      return "ERR expected a cost of at least 0";
    case node::Verdict::kKeyMissing:
      return "ERR expected KEY: this limit has a bucket for each (per: key)";
    case node::Verdict::kKeyUnwanted:
      return "ERR expected no KEY: this limit has one bucket for all (no per: key)";
    case node::Verdict::kUnknownPriority:
      return "ERR the PRIORITY is none of this limit's priorities; `brigade limit get` lists them";
    case node::Verdict::kIdUnwanted:
      return "ERR expected no ID: only a strict limit charges the same id once, this one "
             "would charge it every time";
    case node::Verdict::kChargeUnwanted:
      return "ERR expected no CHARGE: only a limit with `overdraft: charge` takes more than it has";
    case node::Verdict::kIdCostlier: {
      static const std::string kText = std::string("ERR ") + kIdCostlier;
      return kText.c_str();
    }
    case node::Verdict::kDraining:
      return "UNAVAILABLE this node is drained and admits nothing: ask another one (unless it is "
             "stopping, `brigade drain --undo` puts it back in service)";
    case node::Verdict::kNoRights:
      return "UNAVAILABLE no rights to this limit's tokens right now (see `brigade shards`): this "
             "is not charged, ask another node";
    case node::Verdict::kUncertain:
      return "UNCERTAIN may have been charged, no answer came in time: repeat it with the same ID "
             "if it has one";
    case node::Verdict::kOverloaded:
      return "UNAVAILABLE this node is overloaded: this is not charged, ask another node";
    case node::Verdict::kTooManyWaiting:
      return "UNAVAILABLE too many requests wait for this limit: this is not charged, ask another "
             "node";
    default:
      return nullptr;
  }
}

std::string naming(const std::string& error, std::string_view limit) {
  return error + " (limit " + std::string(limit.substr(0, kShownName)) + ")";
}

std::optional<std::string> permission_error(const access::Caller& caller,
                                            const node::AcquireRequest& request, bool is_secret) {
  if (!caller.restricted()) {
    return std::nullopt;
  }
  if (auto refusal = access::limit_refusal(caller.user(), request.limit)) {
    return refusal;
  }
  auto refusal = access::key_refusal(caller.user(), request.key);
  if (refusal && is_secret) {  // the message quotes the key, and clients log it
    refusal = "this user may not use the key that is marked SECRET";
  }
  return refusal;
}

// Makes the key a view of its redacted form, which `text` keeps. Permissions need the plain key.
template <class Request>
void redact_if(bool is_secret, const DecisionService& service, Request& request,
               std::string& text) {
  if (is_secret && !request.key.empty()) [[unlikely]] {
    text = request.key;
    service.redact(std::string(request.limit), text);
    request.key = text;
  }
}

bool has_secret(const SessionOptions& own, std::size_t index) {
  return (own.secret >> index & 1U) != 0;
}

std::size_t count_errors(std::span<const std::string> errors) {
  return errors.size() - static_cast<std::size_t>(std::ranges::count(errors, std::string_view()));
}

// Removes the optional requests that would fail the command, and their bits in `own.secret`.
// Returns an error or nothing for each request. If none would be left, all stay.
std::vector<std::string> leave_out(std::vector<node::AcquireRequest>& requests, SessionOptions& own,
                                   const access::Caller& caller, DecisionService& service,
                                   DecisionReceiver* counted_for) {
  std::vector<std::string> errors(requests.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if ((own.optional >> i & 1U) == 0) {
      continue;
    }
    // Permissions come first: who may not use a limit must not learn whether it exists. A client
    // that has not logged in still gets NOAUTH.
    if (const auto refusal = permission_error(caller, requests[i], has_secret(own, i))) {
      errors[i] = caller.logged_in() ? naming("NOPERM " + *refusal, requests[i].limit) : "";
    } else if (const auto mistake = service.mistake_in(requests[i])) {
      errors[i] = naming(refusal_text(*mistake), requests[i].limit);
    }
  }
  if (count_errors(errors) == errors.size()) {
    return {};
  }
  for (std::size_t i = requests.size(); i-- > 0;) {
    if (errors[i].empty()) {
      continue;
    }
    // The metrics count it as a request of its own, which fails at once.
    if (counted_for != nullptr && errors[i].starts_with("NOPERM")) {
      service.denied(Protocol::kRedis, Denial::kNotAllowed);
    } else if (counted_for != nullptr) {
      std::string key;
      redact_if(has_secret(own, i), service, requests[i], key);
      (void)service.acquire(Protocol::kRedis, requests[i], *counted_for, 0);
    }
    requests.erase(requests.begin() + static_cast<std::ptrdiff_t>(i));
    const std::uint32_t earlier = (1U << i) - 1;
    own.secret = (own.secret & earlier) | (own.secret >> 1U & ~earlier);
  }
  return errors;
}

// The age and HELD are the call's, whichever part has them.
node::Holding holding_of(std::span<const node::AcquireRequest> requests, std::uint64_t line) {
  node::Holding holding{.line = line};
  for (const node::AcquireRequest& request : requests) {
    holding.age = std::max(holding.age, request.holding.age);
    holding.was_held = holding.was_held || request.holding.was_held;
  }
  return holding;
}

std::string pause_error(const node::Decision& decision) {
  if (decision.verdict == node::Verdict::kBadRequest) {
    return std::string("ERR ") + kPauseNotAllowed;
  }
  if (decision.verdict == node::Verdict::kUncertain) {
    return std::string("UNCERTAIN ") + kPauseUncertain;
  }
  if (const char* refusal = refusal_text(decision.verdict)) {
    return refusal;
  }
  return has_no_room(decision) ? std::string("UNAVAILABLE ") + kNoRoomForPause : "";
}

const char* reset_error(node::Verdict verdict) {
  switch (verdict) {
    case node::Verdict::kBadRequest:
      return "ERR this limit lets no client reset a key: declare `client_reset: true`";
    case node::Verdict::kUncertain:
      return "UNCERTAIN the key may have been reset, no answer came in time: ask again";
    case node::Verdict::kNoRights:
      return "UNAVAILABLE this node is not ready, or has too many resets under way: ask another";
    default:
      return refusal_text(verdict);
  }
}

const char* settle_error(node::SettleVerdict verdict) {
  switch (verdict) {
    case node::SettleVerdict::kSettled:
      return nullptr;
    case node::SettleVerdict::kConflict:
      return "CONFLICT this reservation was settled before, or was not renewed in time";
    case node::SettleVerdict::kNoWay:
      return "TRYAGAIN the shard's leader or the node that issued the reservation did not answer: "
             "settle it again";
    default:
      return "ERR no such reservation: the id is wrong, the node that issued it has restarted, or "
             "it is a slot that has ended";
  }
}

std::string renew_error(node::SettleVerdict verdict) {
  switch (verdict) {
    case node::SettleVerdict::kSettled:
      break;
    case node::SettleVerdict::kNoWay:
    case node::SettleVerdict::kUnavailable:
      return std::string("TRYAGAIN ") + kRenewalUnconfirmed;
    case node::SettleVerdict::kBadRequest:
    case node::SettleVerdict::kNoQuota:
      return std::string("ERR ") + kNotRenewable;
    case node::SettleVerdict::kConflict:
    case node::SettleVerdict::kUnknown:
      return std::string("GONE ") + kRenewalTooLate;
  }
  return {};
}

base::Duration time_for(Tokens amount, std::int64_t count, std::int64_t period_s) {
  constexpr std::int64_t kNanoPerMicro = 1000;  // of a second, as of tokens
  const base::Wide ns = static_cast<base::Wide>(std::max<std::int64_t>(0, amount.micro())) *
                        period_s * kNanoPerMicro / count;
  return base::Duration(
      static_cast<std::int64_t>(std::min<base::Wide>(ns, base::Duration::max().count())));
}

bool to_ban_time(std::string_view text, base::Duration& out) {
  std::int64_t ms = 0;
  const bool fine =
      to_integer(text, ms) && ms > 0 && ms <= bucket::kBanTimeMax / base::milliseconds(1);
  out = base::milliseconds(fine ? ms : 0);
  return fine;
}

// Reads what follows the quantity of CL.THROTTLE.
bool read_ban_option(std::span<const std::string_view> words, node::ThrottleRequest& request) {
  if (same(words[0], "BLOCK")) {
    return words.size() == 2 && to_ban_time(words[1], request.block);
  }
  std::int64_t after = 0;
  if (words.size() != 4 || !to_integer(words[1], after) || after < 1 ||
      after > bucket::kBanAfterMax) {
    return false;
  }
  request.ban.after = static_cast<std::uint32_t>(after);
  return to_ban_time(words[2], request.ban.within) && to_ban_time(words[3], request.ban.lasts);
}

// Returns the error, if there is one.
std::optional<std::string> read_throttle(std::span<const std::string_view> args,
                                         node::ThrottleRequest& request) {
  if (args.size() > 6 && (same(args[6], "BAN") || same(args[6], "BLOCK"))) {
    if (!read_ban_option(args.subspan(6), request)) {
      return kThrottleBanForm;
    }
  } else if (args.size() != 5 && args.size() != 6) {
    return std::string("ERR wrong number of arguments: expected ") + kThrottleForm;
  }
  request.key = args[1];
  const bool fine = to_integer(args[2], request.max_burst) && to_integer(args[3], request.count) &&
                    to_integer(args[4], request.period_s) &&
                    (args.size() == 5 || to_integer(args[5], request.quantity));
  if (!fine || !request.is_valid()) {
    return std::string("ERR expected ") + kThrottleForm;
  }
  return std::nullopt;
}

bool read_pause(std::span<const std::string_view> args, node::PauseRequest& request) {
  const bool has_key = args.size() == 5 && same(args[3], "KEY");
  std::int64_t ms = 0;
  if ((args.size() != 3 && !has_key) || !to_integer(args[2], ms) || ms < 1) {
    return false;
  }
  request = {
      .limit = args[1], .key = has_key ? args[4] : std::string_view(), .lasts = pause_of(ms)};
  return true;
}

bool read_renewal(std::span<const std::string_view> args, node::SettleRequest& request) {
  return args.size() >= 2 && args.size() <= 3 && node::parse(args[1], request.id) &&
         (args.size() == 2 || to_tokens(args[2], request.actual.emplace()));
}

// Clients refuse calls by these numbers, so a time that nobody knows is 0 (protocol 16.4).
std::array<std::int64_t, 5> queue_outlook(const node::Decision& peeked,
                                          const bucket::LimitSpec& spec) {
  const bool is_timed = peeked.refused() && peeked.why() != node::Reason::kNoSlot;
  const bool is_paced = is_timed && peeked.why() == node::Reason::kEmpty && !spec.has_windows() &&
                        peeked.rate > base::Rate{};
  const bool is_bounded = peeked.refused() && (!spec.per_key || node::bounds_whole_queue(spec));
  return {peeked.admitted() ? 1 : 0, is_timed ? peeked.retry_after / base::milliseconds(1) : 0,
          is_paced ? peeked.rate.time_for(Tokens::whole(1)).count() - 1 : 0,  // it rounds up
          spec.queue.max_wait / base::milliseconds(1), is_bounded ? spec.queue.max_waiting : 0};
}

struct Terms {
  Tokens burst;
  base::Rate rate;
};

std::string decimal(double value) {
  std::array<char, 32> text{};
  const auto written =
      std::to_chars(text.begin(), text.end(), value, std::chars_format::general, 12);
  return {text.data(), written.ptr};
}

// Unlike `waited`, an age does not move the request forward in its queue.
void deduct_age(node::AcquireRequest& request, const DecisionService& service) {
  const base::Duration age = request.holding.age;
  if (age == base::Duration::zero()) [[likely]] {
    return;
  }
  if (const bucket::LimitSpec* const spec = service.declared_limit(std::string(request.limit))) {
    request.wait = std::clamp(spec->queue.max_wait - age, base::Duration::zero(), request.wait);
  }
}

// One limit has nothing to give back, and takes the faster way.
std::optional<node::Decision> acquire_together(std::vector<node::AcquireRequest>& requests,
                                               DecisionService& service, DecisionReceiver& receiver,
                                               std::uint64_t token) {
  return requests.size() == 1 ? service.acquire(Protocol::kRedis, requests.front(), receiver, token)
                              : service.acquire_all(Protocol::kRedis, requests, receiver, token);
}

// A slot is found by its key's hash, so a settlement stores no key and needs no redaction.
std::optional<std::string> permission_error(const access::Caller& caller,
                                            const node::SettleRequest& request, bool is_secret) {
  const node::AcquireRequest named{.limit = request.limit, .key = request.key};
  return request.id.sequence == 0 ? permission_error(caller, named, is_secret) : std::nullopt;
}

}  // namespace

void RedisSession::throttle() {
  node::ThrottleRequest request;
  if (const auto wrong = read_throttle(args_, request)) {
    add_error(*wrong);
    return;
  }
  if (caller_.restricted() && !may_use(access::kThrottleLimit, request.key)) {
    return;
  }
  const std::uint64_t token = next_token_++;
  const Refill refill{.count = request.count, .period_s = request.period_s};
  if (const auto decision = service_.throttle(Protocol::kRedis, request, *this, token)) {
    reply_throttle(*decision, refill);
  } else {
    await({.token = token, .shape = Shape::kThrottle, .refill = refill});
  }
}

bool RedisSession::claim(node::AcquireRequest& request, std::string& id, bool is_secret) {
  if (!allowed(permission_error(caller_, request, is_secret))) {
    return false;
  }
  request.user = caller_.number();
  if (!request.id.empty()) {
    id = caller_.own_id(request.id);
    request.id = id;
  }
  return true;
}

void RedisSession::acquire(bool peek) {
  node::AcquireRequest request{.peek = peek, .remote = remote_};
  if (args_.size() < 2) {
    add_error(std::string("ERR expected ") + acquire_form(peek));
    return;
  }
  request.limit = args_[1];
  SessionOptions own;
  const bool of_queue = peek && args_.size() > 2 && same(args_[2], "QUEUE");
  if (auto wrong = read_options(std::span(args_).subspan(of_queue ? 3 : 2), request, own)) {
    add_error("ERR " + *wrong);
    return;
  }
  if (caller_.restricted() && !claim(request, own_id_, own.secret != 0)) {
    return;
  }
  std::string key;
  redact_if(own.secret != 0, service_, request, key);
  request.holding.line = tag_.token != 0 ? static_cast<std::uint64_t>(id_) : 0;
  Awaited command{.token = new_token(),
                  .shape = of_queue ? Shape::kQueue : Shape::kAcquire,
                  .user = caller_.number(),
                  .with_reason = own.with_reason || tag_.holds,
                  .with_terms = own.with_terms,
                  .is_tagged = tag_.token != 0,
                  .named = request.call.empty() ? 0U : 1U};
  if (of_queue || own.with_terms) {
    command.limits.emplace_back(request.limit);
  }
  if (tag_.holds) {
    return hold({&request, 1}, std::move(command));
  }
  deduct_age(request, service_);
  line_up({&request, 1}, command);
  if (const auto decision = service_.acquire(Protocol::kRedis, request, *this, command.token)) {
    tag_.is_admitted = decision->admitted();
    reply_decision(*decision, command);
  } else {
    await(std::move(command), own.stay);
  }
}

void RedisSession::acquire_all() {
  std::vector<node::AcquireRequest> requests;
  SessionOptions own;
  if (const auto wrong = read_several(std::span(args_).subspan(1), requests, own)) {
    add_error("ERR " + *wrong);
    return;
  }
  Awaited command{.token = new_token(),
                  .shape = Shape::kAcquireAll,
                  .user = caller_.number(),
                  .with_reason = true,
                  .with_terms = own.with_terms,
                  .is_tagged = tag_.token != 0};
  const auto holding =
      holding_of(requests, command.is_tagged ? static_cast<std::uint64_t>(id_) : 0);
  if (own.optional != 0) {  // a held call is counted when it is sent
    command.left_out = leave_out(requests, own, caller_, service_, tag_.holds ? nullptr : this);
  }
  std::vector<std::string> ids(caller_.restricted() ? requests.size() : 0);
  std::vector<std::string> keys(own.secret != 0 ? requests.size() : 0);
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (caller_.restricted() && !claim(requests[i], ids[i], has_secret(own, i))) {
      return;
    }
    if (!keys.empty()) {
      redact_if(has_secret(own, i), service_, requests[i], keys[i]);
    }
    requests[i].holding = holding;
    if (!tag_.holds) {
      deduct_age(requests[i], service_);
    }
    requests[i].remote = remote_;
    command.limits.emplace_back(requests[i].limit);
    command.named |= requests[i].call.empty() ? 0U : 1U << i;
  }
  if (tag_.holds) {
    return hold(requests, std::move(command));
  }
  line_up(requests, command);
  if (const auto decision = acquire_together(requests, service_, *this, command.token)) {
    tag_.is_admitted = decision->admitted();
    reply_decision(*decision, command);
  } else {
    await(std::move(command), own.stay);
  }
}

void RedisReplies::reply_queue(const node::Decision& peeked, const bucket::LimitSpec* spec) {
  const char* const error = refusal_text(peeked.verdict);
  error == nullptr&& spec != nullptr ? add_numbers(queue_outlook(peeked, *spec))
                                     : add_error(error != nullptr ? error : kLimitNotKnown);
}

void RedisSession::pause_limit() {
  node::PauseRequest request;
  if (!read_pause(args_, request)) {
    add_error("ERR expected BRIGADE.PAUSE limit milliseconds [KEY key], a whole number from 1");
    return;
  }
  if (caller_.restricted() && !may_use(request.limit, request.key)) {
    return;
  }
  const std::uint64_t token = next_token_++;
  if (const auto decision = service_.pause(request, *this, token)) {
    reply_pause(*decision);
  } else {
    await({.token = token, .shape = Shape::kPause});
  }
}

void RedisReplies::reply_pause(const node::Decision& decision) {
  const std::string error = pause_error(decision);
  error.empty() ? add_number(paused_ms(decision)) : add_error(error);
}

void RedisSession::reset_key() {
  if (args_.size() != 4 || !same(args_[2], "KEY") || args_[3].empty() ||
      args_[3].size() > bucket::kKeyMax) {
    add_error("ERR expected BRIGADE.RESET limit KEY key, with a key of 1 to 1024 bytes");
    return;
  }
  if (caller_.restricted() && !may_use(args_[1], args_[3])) {
    return;
  }
  const std::uint64_t token = next_token_++;
  if (const auto decision = service_.reset(args_[1], args_[3], *this, token)) {
    reply_reset(decision->verdict);
  } else {
    await({.token = token, .shape = Shape::kReset});
  }
}

void RedisReplies::reply_reset(node::Verdict verdict) {
  const char* const error = reset_error(verdict);
  error == nullptr ? add_number(verdict == node::Verdict::kAdmitted ? 1 : 0) : add_error(error);
}

void RedisSession::settle() {
  node::SettleRequest request;
  bool is_secret = false;
  if (const auto wrong = read_settlement(std::span(args_).subspan(1), request, is_secret)) {
    add_error("ERR " + *wrong);
    return;
  }
  if (caller_.restricted() && !allowed(permission_error(caller_, request, is_secret))) {
    return;
  }
  request.id.user = caller_.number();
  unveil_reservation(request.id, service_);
  const std::uint64_t token = next_token_++;
  if (const auto settled = service_.settle(request, *this, token)) {
    reply_settle(*settled);
  } else {
    await({.token = token, .shape = Shape::kSettle});
  }
}

void RedisReplies::reply_settle(const node::SettleReply& settled) {
  if (const char* const error = settle_error(settled.verdict)) {
    return add_error(error);
  }
  add("*2\r\n");
  add_number(settled.refunded.floor());
  add_number(settled.overdraft.floor());
}

void RedisSession::report_use() {
  node::SettleRequest request;
  bool is_secret = false;
  if (const auto wrong = read_use_report(std::span(args_).subspan(1), request, is_secret)) {
    add_error("ERR " + *wrong);
    return;
  }
  if (caller_.restricted() && request.report) {
    node::AcquireRequest call{.limit = request.limit, .key = request.key, .id = request.report->id};
    if (!claim(call, own_id_, is_secret)) {
      return;
    }
    request.report->id = call.id;
    request.id.user = call.user;
  }
  std::string key;
  redact_if(is_secret, service_, request, key);
  const std::uint64_t token = next_token_++;
  if (const auto reported = service_.settle(request, *this, token)) {
    reply_used(*reported);
  } else {
    await({.token = token, .shape = Shape::kUsed});
  }
}

void RedisReplies::reply_used(const node::SettleReply& reported) {
  const auto [word, error] = report_result(reported.verdict);
  error == nullptr ? add_bulk(word) : add_error(std::string(word) + ' ' + error);
}

void RedisSession::renew_slot() {
  node::SettleRequest request{.renews = true};
  if (!read_renewal(args_, request)) {
    add_error("ERR expected BRIGADE.RENEW reservation [cost], with the id that the acquire gave");
    return;
  }
  request.id.user = caller_.number();
  unveil_reservation(request.id, service_);
  const std::uint64_t token = next_token_++;
  if (const auto renewed = service_.settle(request, *this, token)) {
    reply_renew(*renewed);
  } else {
    await({.token = token, .shape = Shape::kRenew});
  }
}

void RedisReplies::reply_renew(const node::SettleReply& renewed) {
  const std::string error = renew_error(renewed.verdict);
  error.empty() ? add_number(renewed_ms(renewed)) : add_error(error);
}

void RedisReplies::reply_throttle(const node::Decision& decision, const Refill& refill) {
  if (const char* refusal = refusal_text(decision.verdict)) {
    add_error(refusal);
    return;
  }
  // From the client's own numbers, which may be no whole nano-tokens a second.
  auto full = time_for(decision.burst - decision.remaining, refill.count, refill.period_s);
  if (decision.reason == node::Reason::kBanned) {
    full = std::max(full, decision.retry_after);
  }
  add_numbers({decision.admitted() ? 0 : 1, decision.burst.floor(),
               std::max<std::int64_t>(0, decision.remaining.floor()),
               decision.refused() ? wait_seconds(decision.retry_after) : -1, seconds_up(full)});
}

void RedisSession::reply_acquire(const node::Decision& decision, const Awaited& command) {
  const char* const error = refusal_text(decision.verdict);
  error != nullptr ? add_error(error) : add_decision(decision, command, 0, decision.why());
}

void RedisSession::reply_acquire_all(const node::Decision& decision, const Awaited& command) {
  const std::string& limit = command.limits[decisive(command.limits, decision)];
  if (const char* refusal = refusal_text(decision.verdict)) {
    add_error(naming(refusal, limit));
    return;
  }
  add(command.left_out.empty() ? "*7\r\n" : "*8\r\n");
  add_summary(decision, limit);
  const std::span each = decision.each.empty() ? std::span(&decision, 1) : decision.each;
  add_array(each.size() + count_errors(command.left_out));
  std::size_t place = add_gaps(command, 0);
  for (std::size_t i = 0; i < each.size(); ++i) {
    add_decision(each[i], command, i, each[i].had_enough() ? node::Reason::kNone : each[i].why());
    place = add_gaps(command, place + 1);
  }
  const LimitHeaders headers = limit_headers(command.limits, decision, &service_);
  add_bulk_or_null(headers.policy);
  add_bulk_or_null(headers.state);
  add_left_out(command);
}

void RedisReplies::add_summary(const node::Decision& decision, std::string_view refused_by) {
  const Retry retry = retry_of(decision);
  add_number(decision.admitted() ? 1 : 0);
  add_number(decision.admitted() ? -1 : retry.never ? -2 : wait_milliseconds(retry.after));
  add_bulk_or_null(decision.admitted() ? std::string_view() : refused_by);
  add_bulk_or_null(decision.admitted() ? std::string_view() : to_text(reason_of(decision)));
}

std::size_t RedisReplies::add_gaps(const Awaited& command, std::size_t place) {
  for (; place < command.left_out.size() && !command.left_out[place].empty(); ++place) {
    add_null();
  }
  return place;
}

void RedisReplies::add_left_out(const Awaited& command) {
  if (!command.left_out.empty()) {
    add_array(count_errors(command.left_out));
  }
  for (const std::string& error : command.left_out) {
    if (!error.empty()) {
      add_bulk(error);
    }
  }
}

void RedisSession::add_decision(const node::Decision& decision, const Awaited& command,
                                std::size_t index, node::Reason reason) {
  std::string reservation;
  if (decision.reservation.sequence != 0) {
    expects_settlements_ = true;
    node::ReservationId id = node::made_for(command.user, decision.reservation);
    veil_reservation(id, command.user, caller_, service_);
    reservation = node::to_text(id);
  }
  add_elements(decision, command, index, reason, reservation);
  if (command.with_terms) {
    add_terms(decision, service_.declared_limit(command.limits[index]));
    add_traits(service_.declared_limit(command.limits[index]));
  }
}

void RedisReplies::add_elements(const node::Decision& decision, const Awaited& command,
                                std::size_t index, node::Reason reason,
                                std::string_view reservation) {
  const bool named = (command.named >> index & 1U) != 0 || command.with_terms;
  const bool with_reason = command.with_reason || named;
  // Clients may depend on the number of elements, so only those that ask get the reason.
  add(command.with_terms      ? "*11\r\n"
      : named                 ? "*9\r\n"
      : with_reason           ? "*8\r\n"
      : decision.wants_report ? "*7\r\n"
      : decision.overdraft    ? "*6\r\n"
                              : "*5\r\n");
  add_number(decision.admitted() ? 1 : 0);
  add_number(std::max<std::int64_t>(0, decision.remaining.floor()));
  if (decision.admitted()) {
    add_number(-1);
  } else if (decision.verdict == node::Verdict::kNever) {
    add_number(-2);
  } else {
    add_number(wait_milliseconds(decision.retry_after));
  }
  add_bulk(node::to_text(decision.source));
  add_bulk_or_null(reservation);
  if (decision.overdraft) {
    add_number(decision.overdraft->floor());
  } else if (decision.wants_report || with_reason) {
    add_null();
  }
  if (decision.wants_report) {
    add_bulk(decision.wants_first_byte ? "first_byte" : "report");
  } else if (with_reason) {
    add_null();
  }
  if (with_reason) {
    add_bulk_or_null(to_text(reason));
  }
  if (named) {
    add_number(decision.repeated ? 1 : 0);
  }
}

void RedisReplies::add_terms(const node::Decision& decision, const bucket::LimitSpec* spec) {
  if (spec == nullptr || !spec->has_tokens()) {
    return add_null();
  }
  const Terms most{.burst = Tokens::micro(Tokens::kMaxMicro),
                   .rate = base::Rate::nano_per_second(base::Rate::kMaxNano)};
  Terms of_limit = spec->shadow ? most : Terms{.burst = spec->burst, .rate = spec->rate};
  // An adaptive rate follows a load that no client can see in an outage.
  const bool has_own = spec->per_key && !spec->shadow && !spec->adapts_rate();
  Terms of_key = decision.exempt ? most
                 : has_own       ? Terms{.burst = decision.burst, .rate = decision.rate}
                                 : of_limit;
  if (of_key.rate == base::Rate{} || of_key.burst == Tokens{}) {
    return add_null();  // the key is blocked, or its bucket was not asked
  }
  of_key.burst = std::min(most.burst, of_key.burst + decision.extra);
  of_limit = of_limit.rate == base::Rate{} ? of_key : of_limit;  // clients divide by these
  add("*4\r\n");
  for (const Terms& terms : {of_key, of_limit}) {
    add_bulk(decimal(terms.burst.as_double()));
    add_bulk(decimal(terms.rate.as_double()));
  }
}

void RedisReplies::add_traits(const bucket::LimitSpec* spec) {
  if (spec == nullptr) {
    return add_null();
  }
  add("*6\r\n");
  add_bulk(!spec->has_tokens()   ? "none"
           : spec->has_windows() ? "quota"
           : spec->sliding       ? "sliding"
                                 : "rate");
  add_bulk(bucket::kind_of(*spec) == bucket::LimitKind::kStrict ? "strict"
           : spec->regional                                     ? "regional"
                                                                : "shared");
  const base::Duration window = spec->rate == base::Rate{} ? base::Duration::zero()
                                : spec->burst == spec->declared.amount
                                    ? spec->declared.period
                                    : spec->rate.time_for(spec->burst);
  add_number(window / base::milliseconds(1));
  add_number(spec->has_slots() ? spec->hold / base::milliseconds(1) : 0);
  add_number(spec->takes_excess() ? 1 : 0);
  add_number(spec->blocked() ? 1 : 0);
}

}  // namespace brigade::api
