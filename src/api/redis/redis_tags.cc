// Tagged calls, whose replies may overtake others, and the calls that a client holds behind them
// (docs/reference/redis.md).
#include <numeric>
#include <span>
#include <string>
#include <utility>

#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"

namespace brigade::api {
namespace {

// The token of a tagged call is its tag with this bit.
constexpr std::uint64_t kTagged = std::uint64_t{1} << 63U;

std::optional<std::uint64_t> token_of(std::string_view tag) {
  std::int64_t number = 0;
  return to_integer(tag, number) && number >= 0
             ? std::optional(kTagged | static_cast<std::uint64_t>(number))
             : std::nullopt;
}

std::string tagged(std::uint64_t token, std::string_view reply) {
  return ("*3\r\n+TAG\r\n:" + std::to_string(token & ~kTagged) + "\r\n").append(reply);
}

}  // namespace

void RedisSession::execute_tagged(bool holds) {
  const auto token = args_.size() > 2 ? token_of(args_[1]) : std::nullopt;
  if (!token || tagged_.contains(*token)) {
    add_error(token ? "ERR this tag is in use on this connection"
                    : "ERR expected a tag, which is a whole number from 0, and then a command");
    return;
  }
  args_.erase(args_.begin(), args_.begin() + 2);
  std::string reply;
  std::string* const next = std::exchange(out_, &reply);
  tag_ = {.token = *token, .holds = holds};
  if (!same(args_.front(), "BRIGADE.ACQUIRE") && !same(args_.front(), "BRIGADE.ACQUIREALL")) {
    add_error("ERR expected BRIGADE.ACQUIRE or BRIGADE.ACQUIREALL after the tag");
  } else if (!holds && tagged_.size() - held_ >= kTagsMax) {
    add_error("TRYAGAIN this connection has too many tagged calls: this is not charged");
  } else {
    execute();
  }
  const Tag tag = std::exchange(tag_, {});
  out_ = next;
  if (!reply.empty()) {
    order_.end(tag.place, tagged(*token, reply), tag.is_admitted, output_);
  }
}

void RedisReplies::line_up(std::span<const node::AcquireRequest> requests, Awaited& command) {
  if (command.is_tagged) {
    command.place = tag_.place = order_.begin(
        std::accumulate(requests.begin(), requests.end(), std::uint64_t{0}, node::with_bucket));
  }
}

void RedisSession::hold(std::span<const node::AcquireRequest> requests, Awaited command) {
  if (service_.hold(requests, *this, command.token)) {
    command.is_held = true;
    ++held_;
    await(std::move(command));
  }
}

std::optional<RedisReplies::Awaited> RedisReplies::end_tag(std::uint64_t token) {
  auto ended = tagged_.extract(token);
  if (!ended) {
    return std::nullopt;
  }
  held_ -= ended.mapped().is_held ? 1U : 0U;
  return std::move(ended.mapped());
}

void RedisSession::cancel() {
  const auto token = args_.size() == 2 ? token_of(args_[1]) : std::nullopt;
  if (!token) {
    add_error("ERR expected BRIGADE.CANCEL tag, which is a whole number from 0");
    return;
  }
  if (const auto command = end_tag(*token)) {
    service_.cancel(*this, *token);
    if (!command->is_held) {
      order_.end(command->place, tagged(*token, "-CANCELLED the call is withdrawn\r\n"), false,
                 output_);
    }
  }
}

void RedisSession::queued(std::uint64_t token) {
  answered_();
  output_ += tagged(token, "+QUEUED\r\n");
}

bool RedisSession::answer_tagged(std::uint64_t token, const node::Decision& decision) {
  const auto command = (token & kTagged) != 0 ? end_tag(token) : std::nullopt;
  if (!command) {
    return false;
  }
  answered_();
  std::string reply;
  std::string* const next = std::exchange(out_, &reply);
  const bool resp3 = std::exchange(resp3_, command->resp3);
  if (command->is_held && decision.verdict == node::kSendAtOnce) {
    add_error("TRYAGAIN its turn cannot come in time: send it now, without a wait");
  } else {
    reply_decision(decision, *command);
  }
  resp3_ = resp3;
  out_ = next;
  order_.end(command->place, tagged(token, reply), decision.admitted(), output_);
  return true;
}

}  // namespace brigade::api
