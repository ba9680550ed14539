// One client of the Redis protocol (RESP2, RESP3, inline commands): bytes in, bytes out, no socket.
//
// Commands run as they arrive, also while others still wait for another node or for the log;
// answers keep the order of their commands, unless they are tagged (redis_tags.cc). Malformed input
// is answered with -ERR and ends the connection. Limits: kFrameMax, kArgsMax, kArgMax, kAwaitedMax,
// kTagsMax. Source: the Redis serialization protocol specification; CL.THROTTLE as in redis-cell.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "access/access_control.h"
#include "api/decision_service.h"
#include "api/redis/redis_replies.h"

namespace brigade::api {

class SlotMap;

class RedisSession final : public DecisionReceiver, private RedisReplies {
 public:
  static constexpr std::size_t kFrameMax = std::size_t{256} << 10U;
  static constexpr std::size_t kArgsMax = 2 + 2 * node::Completion::kBatchMax;  // BRIGADE.REPORT
  static constexpr std::size_t kArgMax = std::size_t{64} << 10U;
  // Decisions that are awaited at once; the next command waits for one of them.
  static constexpr std::size_t kAwaitedMax = 1024;
  // Tagged calls that are awaited at once, besides held ones; a further one gets an error.
  static constexpr std::size_t kTagsMax = 65'536;

  // `info`: what INFO prints, in sections that begin with "# Name". Both outlive the session. `id`:
  // what CLIENT ID answers.
  RedisSession(DecisionService& service, const std::string& info, std::int64_t id = 1)
      : service_(service), info_(info), id_(id), caller_(service.access_control()) {}
  ~RedisSession() override { end(); }
  // Nobody waits for an answer any more; the gateway is not touched after this.
  void end();
  RedisSession(const RedisSession&) = delete;
  RedisSession& operator=(const RedisSession&) = delete;

  // Is called when an awaited decision has come.
  void on_answer(std::function<void()> answered) { answered_ = std::move(answered); }
  // Is called for an acquire with STAY, and has end_stay() called after that time.
  using Staying = std::function<void(std::uint64_t token, base::Duration stay)>;
  void on_stay(Staying staying) { staying_ = std::move(staying); }
  // Withdraws the acquire as a hang-up would, if it is the only command that is awaited.
  void end_stay(std::uint64_t token);
  // While this holds, call tick() every ReplyOrder::kTick.
  [[nodiscard]] bool holds_replies() const { return order_.holds_replies(); }
  void tick() { order_.tick(output_); }
  // Takes bytes from the client and runs what is complete, unless too many decisions are awaited.
  // With `only_settles` it pauses at any other command.
  void feed(std::string_view bytes, bool only_settles = false);
  // It has given its client a reservation or a slot.
  [[nodiscard]] bool expects_settlements() const { return expects_settlements_; }
  // Whether the next command is a settlement, if these bytes are fed.
  [[nodiscard]] bool is_at_settlement(std::string_view more) const;
  // It has stopped running commands, because the node has no room. feed() goes on.
  [[nodiscard]] bool paused() const { return paused_; }
  // What to send; the caller clears what it took.
  std::string& output() { return output_; }
  // Nothing more will come: send the output, then close.
  [[nodiscard]] bool closing() const { return closing_ && awaited_.empty(); }
  // Somebody speaks HTTP here: a web page, or a client at the wrong port.
  [[nodiscard]] bool met_http() const { return met_http_; }
  // A command came that there is not; said once.
  bool take_met_unknown() { return std::exchange(met_unknown_, false); }
  // Whether a token was wrong since the last call.
  bool take_failed_login() { return std::exchange(failed_login_, false); }
  // The users were replaced: false when the client's token is worth nothing now.
  [[nodiscard]] bool renew() { return caller_.renew(); }
  // Input that does not run yet, in bytes.
  [[nodiscard]] std::size_t backlog() const { return input_.size() - at_; }
  // A decision is awaited.
  [[nodiscard]] bool waiting() const { return !awaited_.empty(); }
  [[nodiscard]] bool has_tags() const { return !tagged_.empty(); }
  [[nodiscard]] std::size_t awaited() const { return awaited_.size(); }
  // Answers that the client does not have yet, in bytes: output(), and those whose turn comes
  // later.
  [[nodiscard]] std::size_t unsent() const;
  // Memory for input and output, in bytes.
  [[nodiscard]] std::size_t held() const {
    return input_.capacity() + args_.capacity() * sizeof(std::string_view) + name_.size() +
           output_.capacity() + unsent() - output_.size();
  }

  void queued(std::uint64_t token) override;
  void decided(std::uint64_t token, const node::Decision& decision) override;
  void settled(std::uint64_t token, const node::SettleReply& reply) override;

 private:
  enum class Parsed : std::uint8_t { kCommand, kIncomplete, kBroken };

  void run(bool only_settles = false);
  void run_batch(bool only_settles);
  void await(Awaited command, base::Duration stay = {});
  // Writes the answer in its place. Nothing happens if nobody awaits it.
  template <class Reply>
  void answer(std::uint64_t token, const Reply& reply);
  Parsed parse();
  Parsed parse_array();
  Parsed broken(const char* why);
  Parsed parse_inline();
  void execute();
  // Whether the caller may do something; answers if not. Requires: it is restricted.
  bool allowed(const std::optional<std::string>& refusal);
  bool may_run(std::string_view name);
  bool may_use(std::string_view limit, std::string_view key);
  bool login(std::string_view token);
  bool read_hello_options();
  void auth();
  void execute_common(std::string_view name);
  void client();
  void route(std::string_view limit);
  void command();
  void config();
  void info();
  void hello();
  // With --redis-cluster. These three return whether they have answered the command.
  bool execute_for_cluster(std::string_view name);
  bool redirected(std::string_view name);
  bool describe_commands();
  void cluster();
  void cluster_slots(const SlotMap& map);
  void cluster_shards(const SlotMap& map);
  void throttle();
  void acquire(bool peek);
  void acquire_all();
  // Whether the caller may make the request, which becomes its own. `id` keeps the new id.
  bool claim(node::AcquireRequest& request, std::string& id, bool is_secret);
  void execute_tagged(bool holds);
  void hold(std::span<const node::AcquireRequest> requests, Awaited command);
  void cancel();
  // False: it is not the token of a tagged call.
  bool answer_tagged(std::uint64_t token, const node::Decision& decision);
  // The token for the command that is running.
  std::uint64_t new_token() { return tag_.token != 0 ? tag_.token : next_token_++; }
  void pause_limit();
  void reset_key();
  void settle();
  void renew_slot();
  void report_use();
  void report();
  void report_gate();
  void execute_in_transaction(std::string_view name);
  void reply_decision(const node::Decision& decision, const Awaited& command);
  void reply_acquire(const node::Decision& decision, const Awaited& command);
  void reply_acquire_all(const node::Decision& decision, const Awaited& command);
  // That of the command's limit with this index.
  void add_decision(const node::Decision& decision, const Awaited& command, std::size_t index,
                    node::Reason reason);

  bool ended_ = false;
  DecisionService& service_;
  const std::string& info_;
  std::int64_t id_;
  std::string name_;  // given by CLIENT SETNAME or HELLO
  access::Caller caller_;
  bool failed_login_ = false;
  std::string own_id_;  // that of the request as the caller's own
  std::string input_;
  std::size_t at_ = 0;
  // The part of the incomplete command at at_ that is known to be well-formed.
  struct Checked {
    std::int64_t args = 0;
    std::ptrdiff_t bytes = 0;
  } checked_;
  std::vector<std::string_view> args_;  // point into input_ while a command runs
  std::function<void()> answered_ = [] {};
  Staying staying_;
  bool closing_ = false;
  bool paused_ = false;
  bool expects_settlements_ = false;
  bool met_http_ = false;
  bool met_unknown_ = false;
  bool remote_ = false;          // CLIENT REMOTE: its requests are for another server
  bool follows_moves_ = false;   // it may be a client of Redis Cluster
  bool in_transaction_ = false;  // MULTI was refused: nothing is run until EXEC or DISCARD
  std::uint64_t next_token_ = 1;
  std::deque<Awaited> awaited_;  // by token
};

}  // namespace brigade::api
