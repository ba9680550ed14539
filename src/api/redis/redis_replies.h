// Writes the replies of a RedisSession, in RESP2 or RESP3, and keeps its tagged calls.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "api/redis/reply_order.h"
#include "bucket/limit_spec.h"
#include "node/types/decision.h"

namespace brigade::api {

class RedisReplies {
 public:
  RedisReplies(const RedisReplies&) = delete;
  RedisReplies& operator=(const RedisReplies&) = delete;

 private:
  friend class RedisSession;

  // How many tokens come in so many seconds.
  struct Refill {
    std::int64_t count = 1;
    std::int64_t period_s = 1;
  };
  enum class Shape : std::uint8_t {
    kThrottle,
    kAcquire,
    kAcquireAll,
    kQueue,
    kPause,
    kReset,
    kSettle,
    kRenew,
    kUsed
  };
  // A command whose decision is awaited.
  struct Awaited {
    std::uint64_t token = 0;
    Shape shape = Shape::kThrottle;
    Refill refill = {};        // of kThrottle
    std::uint64_t user = 0;    // whose kAcquire's reservation is
    bool with_reason = false;  // of kAcquire
    bool with_terms = false;
    bool is_tagged = false;
    bool is_held = false;
    ReplyOrder::Place place = {};          // if it is tagged
    std::uint32_t named = 0;               // a bit for each limit that has CALL
    std::vector<std::string> limits = {};  // of kAcquireAll and kQueue, and with terms
    // With OPTIONAL: for each limit of the command, why it is not among `limits`, or nothing.
    std::vector<std::string> left_out = {};
    bool resp3 = false;
    bool answered = false;
    std::string answer = {};
    std::string behind = {};  // answers to commands after it
  };

  RedisReplies() = default;
  ~RedisReplies() = default;

  void add(std::string_view text) { *out_ += text; }
  void add_array(std::size_t size) { add("*" + std::to_string(size) + "\r\n"); }
  void add_number(std::int64_t value);
  // An array of them.
  using Numbers = std::array<std::int64_t, 5>;
  void add_numbers(const Numbers& values);
  void add_bulk(std::string_view text);
  void add_error(std::string_view text);
  void add_null();
  void add_bulk_or_null(std::string_view text) { text.empty() ? add_null() : add_bulk(text); }

  // These are beside their commands, in redis_limit_commands.cc. `spec` is null if it is unknown.
  void add_elements(const node::Decision& decision, const Awaited& command, std::size_t index,
                    node::Reason reason, std::string_view reservation);
  void add_summary(const node::Decision& decision, std::string_view refused_by);
  // Adds nil for each limit that was left out, from this place on. Returns the next other place.
  std::size_t add_gaps(const Awaited& command, std::size_t place);
  void add_left_out(const Awaited& command);
  void add_gate_terms(const bucket::LimitSpec& spec);
  void add_terms(const node::Decision& decision, const bucket::LimitSpec* spec);
  void add_traits(const bucket::LimitSpec* spec);
  void reply_throttle(const node::Decision& decision, const Refill& refill);
  void reply_queue(const node::Decision& peeked, const bucket::LimitSpec* spec);
  void reply_reset(node::Verdict verdict);
  void reply_pause(const node::Decision& decision);
  void reply_settle(const node::SettleReply& settled);
  void reply_used(const node::SettleReply& reported);
  void reply_renew(const node::SettleReply& renewed);

  // In redis_tags.cc.
  std::optional<Awaited> end_tag(std::uint64_t token);
  // Gives a tagged call its place in the order of the replies.
  void line_up(std::span<const node::AcquireRequest> requests, Awaited& command);

  std::string output_;
  std::string* out_ = &output_;  // where the next answer goes: output_, or behind an awaited one
  bool resp3_ = false;
  std::unordered_map<std::uint64_t, Awaited> tagged_;
  std::size_t held_ = 0;  // of those
  // Of the command that is running.
  struct Tag {
    std::uint64_t token = 0;  // 0: it has none
    bool holds = false;
    ReplyOrder::Place place = {};
    bool is_admitted = false;
  } tag_;
  ReplyOrder order_;
};

}  // namespace brigade::api
