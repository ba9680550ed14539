#include "api/redis/redis_session.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/redis/redis_arguments.h"

namespace brigade::api {
namespace {

// Awaited commands between two looks at the node's room.
constexpr std::size_t kBegunAtOnce = 8;
constexpr std::string_view kSettleCommand = "BRIGADE.SETTLE";

// What is no length: not all of it is here, or it is none.
constexpr std::int64_t kIncompleteLength = -1;
constexpr std::int64_t kBrokenLength = -2;

// A number of at most `most` up to CRLF; `at` moves behind that.
inline std::int64_t read_length(const char*& at, const char* end, std::int64_t most) {
  constexpr std::ptrdiff_t kDigitsMax = 16;
  const char* const begin = at;
  const char* next = begin;
  std::int64_t value = 0;
  for (; next != end && *next >= '0' && *next <= '9'; ++next) {
    value = value * 10 + (*next - '0');
    if (value > most || next - begin >= kDigitsMax) {
      return kBrokenLength;
    }
  }
  if (next == end || (next + 1 == end && *next == '\r')) {
    return kIncompleteLength;
  }
  if (next == begin || next[0] != '\r' || next[1] != '\n') {
    return kBrokenLength;
  }
  at = next + 2;
  return value;
}

bool begins_settlement(std::string_view input, std::string_view more) {
  constexpr std::string_view kLength = "\r\n$14\r\n";  // after "*" and one digit
  constexpr std::size_t kNameAt = 2 + kLength.size();
  constexpr std::size_t kHead = kNameAt + kSettleCommand.size();
  const std::string head = std::string(input.substr(0, kHead)).append(more.substr(0, kHead));
  return head.size() >= kHead && head[0] == '*' && head.compare(2, kLength.size(), kLength) == 0 &&
         same(head.substr(kNameAt, kSettleCommand.size()), kSettleCommand);
}

}  // namespace

void RedisSession::end() {
  if (!std::exchange(ended_, true)) {
    service_.abandon(*this);
  }
}

bool RedisSession::is_at_settlement(std::string_view more) const {
  return begins_settlement(std::string_view(input_).substr(at_), more);
}

void RedisSession::feed(std::string_view bytes, bool only_settles) {
  if (closing_) {
    return;
  }
  if (at_ == input_.size()) {
    input_.clear();
    at_ = 0;
    if (input_.capacity() > 2 * kArgMax) {
      input_.shrink_to_fit();
    }
  } else if (at_ > kArgMax) {
    input_.erase(0, at_);
    at_ = 0;
  }
  input_ += bytes;
  run(only_settles);
}

void RedisSession::run(bool only_settles) {
  service_.begin_batch();
  run_batch(only_settles);
  service_.end_batch();
}

void RedisSession::run_batch(bool only_settles) {
  paused_ = false;
  const auto begun = [this] { return awaited_.size() + tagged_.size() - held_; };
  std::size_t looks_at = begun() + kBegunAtOnce;
  while (!closing_ && awaited_.size() < kAwaitedMax && at_ < input_.size()) {
    if (begun() >= looks_at) {
      looks_at += kBegunAtOnce;
      if (service_.room_taken() >= 1) {
        paused_ = true;
        return;
      }
    }
    const std::size_t begin = at_;
    const Parsed parsed = parse();
    if (parsed == Parsed::kIncomplete) {
      at_ = begin;
      if (input_.size() - at_ > kFrameMax) {
        add_error("ERR Protocol error: request too large");
        closing_ = true;
      }
      return;
    }
    if (parsed == Parsed::kBroken) {
      closing_ = true;
      return;
    }
    if (only_settles && !args_.empty() && !same(args_.front(), kSettleCommand)) {
      at_ = begin;
      paused_ = true;
      return;
    }
    if (!args_.empty()) {
      execute();
    }
  }
}

RedisSession::Parsed RedisSession::parse() {
  args_.clear();
  return input_[at_] == '*' ? parse_array() : parse_inline();
}

RedisSession::Parsed RedisSession::parse_inline() {
  const std::size_t end = input_.find('\n', at_);
  if (end == std::string::npos) {
    if (input_.size() - at_ > kArgMax) {
      add_error("ERR Protocol error: too big inline request");
      return Parsed::kBroken;
    }
    return Parsed::kIncomplete;
  }
  std::string_view line(input_.data() + at_, end - at_);
  at_ = end + 1;
  if (!line.empty() && line.back() == '\r') {
    line.remove_suffix(1);
  }
  while (!line.empty()) {
    const std::size_t space = line.find(' ');
    if (space != 0) {
      args_.push_back(line.substr(0, space));
    }
    line.remove_prefix(space == std::string_view::npos ? line.size() : space + 1);
    if (args_.size() > kArgsMax) {
      add_error("ERR Protocol error: too many arguments");
      return Parsed::kBroken;
    }
  }
  return Parsed::kCommand;
}

RedisSession::Parsed RedisSession::broken(const char* why) {
  add_error(why);
  return Parsed::kBroken;
}

RedisSession::Parsed RedisSession::parse_array() {
  const char* at = input_.data() + at_ + 1;
  const char* const end = input_.data() + input_.size();
  const std::int64_t count = read_length(at, end, kArgsMax);
  if (count < 0) {
    return count == kIncompleteLength ? Parsed::kIncomplete
                                      : broken("ERR Protocol error: invalid multibulk length");
  }
  // A command that arrives in pieces is checked from where the last piece ended, and read once it
  // is whole.
  const Checked checked = std::exchange(checked_, {});
  const char* const begin = input_.data() + at_;
  at = checked.args > 0 ? begin + checked.bytes : at;
  for (std::int64_t i = checked.args; i < count; ++i) {
    const auto incomplete = [&, argument = at] {
      checked_ = {.args = i, .bytes = argument - begin};
      return Parsed::kIncomplete;
    };
    if (at == end) {
      return incomplete();
    }
    if (*at != '$') {
      return broken("ERR Protocol error: expected '$'");
    }
    ++at;
    const std::int64_t size = read_length(at, end, kFrameMax);
    if (size < 0) {
      return size == kIncompleteLength ? incomplete()
                                       : broken("ERR Protocol error: invalid bulk length");
    }
    if (end - at < size + 2) {
      return incomplete();
    }
    args_.emplace_back(at, static_cast<std::size_t>(size));
    at += size;
    if (at[0] != '\r' || at[1] != '\n') {
      return broken("ERR Protocol error: a bulk string must end with CRLF");
    }
    at += 2;
  }
  if (checked.args > 0) [[unlikely]] {
    return parse();
  }
  at_ = static_cast<std::size_t>(at - input_.data());
  return Parsed::kCommand;
}

void RedisSession::execute() {
  const std::string_view name = args_.front();
  if (const bool holds = same(name, "BRIGADE.HOLD"); holds || same(name, "BRIGADE.TAG")) {
    execute_tagged(holds);
    return;
  }
  if (std::any_of(args_.begin(), args_.end(),
                  [](std::string_view one) { return one.size() > kArgMax; })) {
    add_error("ERR expected arguments of at most 64 KiB");
    return;
  }
  if (caller_.restricted() && !may_run(name)) {
    return;
  }
  if (in_transaction_) {
    execute_in_transaction(name);
  } else if (follows_moves_ && redirected(name)) {
    return;
  } else if (same(name, "CL.THROTTLE")) {
    throttle();
  } else if (same(name, "BRIGADE.ACQUIRE")) {
    acquire(false);
  } else if (same(name, "BRIGADE.ACQUIREALL")) {
    acquire_all();
  } else if (same(name, "BRIGADE.PEEK")) {
    acquire(true);
  } else if (same(name, kSettleCommand)) {
    settle();
  } else if (same(name, "BRIGADE.CANCEL")) {
    cancel();
  } else if (same(name, "BRIGADE.USED")) {
    report_use();
  } else if (same(name, "BRIGADE.RENEW")) {
    renew_slot();
  } else if (same(name, "BRIGADE.REPORT")) {
    report();
  } else if (same(name, "BRIGADE.GATE")) {
    report_gate();
  } else if (same(name, "BRIGADE.PAUSE")) {
    pause_limit();
  } else if (same(name, "BRIGADE.RESET")) {
    reset_key();
  } else if (!service_.is_redis_cluster() || !execute_for_cluster(name)) {
    execute_common(name);
  }
}

// ---- awaited decisions ----

void RedisSession::await(Awaited command, base::Duration stay) {
  command.resp3 = resp3_;
  if (command.is_tagged) {
    tagged_.emplace(tag_.token, std::move(command));
    return;
  }
  if (stay > base::Duration::zero() && staying_) {
    staying_(command.token, stay);
  }
  awaited_.push_back(std::move(command));
  out_ = &awaited_.back().behind;
}

std::size_t RedisSession::unsent() const {
  std::size_t sum = output_.size();
  for (const Awaited& one : awaited_) {
    sum += one.answer.size() + one.behind.size();
  }
  return sum;
}

template <class Reply>
void RedisSession::answer(std::uint64_t token, const Reply& reply) {
  const auto command =
      std::lower_bound(awaited_.begin(), awaited_.end(), token,
                       [](const Awaited& one, std::uint64_t value) { return one.token < value; });
  if (command == awaited_.end() || command->token != token || command->answered) {
    return;
  }
  command->answered = true;
  answered_();
  std::string* const next = std::exchange(out_, &command->answer);
  const bool resp3 = std::exchange(resp3_, command->resp3);
  reply(*command);
  resp3_ = resp3;
  out_ = next;
  const bool was_full = awaited_.size() >= kAwaitedMax;
  while (!awaited_.empty() && awaited_.front().answered) {
    output_ += awaited_.front().answer;
    output_ += awaited_.front().behind;
    awaited_.pop_front();
  }
  if (awaited_.empty()) {
    out_ = &output_;
  }
  paused_ = paused_ || (was_full && backlog() > 0 && service_.room_taken() >= 1);
  if (backlog() > 0 && !paused_) {
    run();
  }
}

void RedisSession::reply_decision(const node::Decision& decision, const Awaited& command) {
  if (command.is_tagged && decision.verdict == node::Verdict::kTooManyWaiting) {
    add_error("TRYAGAIN this node has no room for the call: this is not charged");
  } else if (command.shape == Shape::kThrottle) {
    reply_throttle(decision, command.refill);
  } else if (command.shape == Shape::kAcquireAll) {
    reply_acquire_all(decision, command);
  } else if (command.shape == Shape::kQueue) {
    reply_queue(decision, service_.declared_limit(command.limits.front()));
  } else if (command.shape == Shape::kPause) {
    reply_pause(decision);
  } else if (command.shape == Shape::kReset) {
    reply_reset(decision.verdict);
  } else {
    reply_acquire(decision, command);
  }
}

void RedisSession::decided(std::uint64_t token, const node::Decision& decision) {
  if (!answer_tagged(token, decision)) {
    answer(token, [&](const Awaited& command) { reply_decision(decision, command); });
  }
}

void RedisSession::end_stay(std::uint64_t token) {
  if (!ended_ && awaited_.size() == 1 && awaited_.front().token == token) {
    service_.cancel(*this, token);
    answer(token, [this](const Awaited& /*command*/) {
      add("*5\r\n:0\r\n:0\r\n:-1\r\n$4\r\nnone\r\n");
      add_null();
    });
  }
}

void RedisSession::settled(std::uint64_t token, const node::SettleReply& reply) {
  answer(token, [&](const Awaited& command) {
    command.shape == Shape::kRenew  ? reply_renew(reply)
    : command.shape == Shape::kUsed ? reply_used(reply)
                                    : reply_settle(reply);
  });
}

}  // namespace brigade::api
