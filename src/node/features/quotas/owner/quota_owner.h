// Quotas: so many tokens for each calendar window, such as a month (protocol 6.13, 6.15). This
// class is all that a shard's leader does with them. No other header of this folder is included
// outside it.
//
// The problem: customers are billed by this use, so it must be a sum of real costs, and tokens
// cannot be logged ahead as for a rate. Yet a Raft commit for each request is slow. So each key has
// a counter, which the leader raises at once and logs afterwards. While a limit is busy, the log
// holds an *allowance*: any key may have spent 1/200 of its quota that is not logged yet.
//
// For example, a quota of 100,000 a month has an allowance of 500. A key with 300 unlogged tokens
// asks for 100, and is answered at once. If it asks for 300 instead, the reply waits for the
// commit. After a crash, the next leader takes 500 from what each key has left, and says that bills
// may be off by 500.
//
// A request is in one of these states:
//   held      Nothing is counted yet, as when a new window must be logged first. It is tried again.
//   withheld  It is counted, and its reply waits until the counter is logged.
//   answered  It was refused, or its counter is logged, or the allowance covers it.
// The allowance is closed, opening, open or closing, and covers requests only while it is open. It
// never covers debt, credit or overage.
//
// Invariant: of the admissions that clients have heard of, the log lacks at most the allowance for
// each key. So a crash gives no key extra tokens, unless its quota was just lowered
// (docs/reference/guarantee.md).
//
// Other files: counter_log.h makes the log entries, and counter_windows.h follows the calendar.
// ../store/quota_log.h applies the entries, and decides strict quotas in the log.
// ../decide/quota_requests.h serves the node that is asked, and ../admin lists use and adds credit.
//
// The core calls decide() and settle() from the OwnedBuckets functions of those names
// (owner/owned_buckets.cc). OwnerPath (leader/owner_path.cc) offers replies to withhold(), and
// ShardLeader::flush_counters (leader/shard_leader.cc) proposes next_entry().
//
// Threads: single-threaded (owner: OwnedBuckets). Limits: kWaitingMax replies wait for the log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/quotas/owner/counter_log.h"
#include "node/owner/key_decisions.h"
#include "node/owner/memory_budget.h"
#include "node/store/token_store.h"
#include "node/types/key_request.h"
#include "node/types/quota_calls.h"

namespace brigade::node {

class QuotaOwner {
 public:
  using Table = CounterTables::Table;
  static constexpr std::size_t kWaitingMax = 8192;
  // Of one limit. Beyond this, requests wait for the log whatever the allowance is.
  static constexpr std::size_t kUnloggedMax = 131'072;
  static constexpr std::size_t kUnloggedCallsMax = 1024;

  // Where a page of a backup ends, and what it may hold.
  struct Page {
    BackupReply& reply;
    std::size_t room = 0;
    std::size_t table_cost = 0;
  };

  // `reservations` are the owner's, and must outlive this.
  QuotaOwner(const TokenStore& store, Reservations& reservations, Bug bug,
             std::shared_ptr<MemoryBudget> memory)
      : store_(store),
        reservations_(reservations),
        bug_(bug),
        memory_(std::move(memory)),
        log_(store.counters(), bug) {}

  // ---- decisions; a function that returns nullopt has found no counters for the limit ----

  // False: nothing was counted, and the request must be decided again later. Without a ticket its
  // reply cannot wait for the log.
  std::optional<bool> decide(const KeyRequest& take, Ticket ticket, Instant now,
                             DecisionReply& reply) {
    const Table* const table = store_.counters().counting(take.limit.text);
    return table != nullptr
               ? std::optional(decide_counted(*table, copy_by_fields(take), ticket, now, reply))
               : std::nullopt;
  }
  std::optional<Settled> settle(const Reservation& open, const SettlementRequest& request,
                                Instant now);
  // Whether a Handover or a skip waits for the limit's counters, so that a refund must wait.
  [[nodiscard]] bool holds_refunds(std::string_view limit, Instant now) const {
    return is_paused(now) && store_.has_counters(limit);
  }
  // Whether a proxy is repeating a check for which an earlier try has been billed.
  [[nodiscard]] bool has_billed(const DecisionRequest& request) const;
  // Returns whether the request cancels every try of a call. If so, refunds the one that was
  // billed.
  bool withdraws(const SettlementRequest& request, Instant now);
  // Adds the reservation of a call that an earlier leader has left open. Null: there is none.
  const Reservation* regain_reservation(const SettlementRequest& request, Instant now);
  // The number of the window that the key was in `age` ago.
  [[nodiscard]] std::int64_t window_before(const Table& table, const KeyHash& key,
                                           base::Duration age, Instant now) const;
  // Whether a strict request may go to the log: that has the key's present window, and everything
  // that this leader has counted for the limit.
  [[nodiscard]] bool is_logged(const Table& table, const KeyHash& key, Instant now);
  // The same for a strict limit of any engine. A quota waits until it has counters.
  [[nodiscard]] bool is_logged(const KeyEngine& found, const KeyHash& key, Instant now);
  // Until the window of a key with a calendar of its own ends. Zero for other keys.
  [[nodiscard]] base::Duration window_left(const LedgerId& key, Instant now) const;
  // What the key has left, also in a window that is not logged yet.
  [[nodiscard]] std::optional<Tokens> left(const LedgerId& id, std::string_view text,
                                           Instant now) const;
  [[nodiscard]] std::optional<bool> has_counter(std::string_view limit, const KeyHash& key) const;
  // Until the key can have so many tokens. Duration::max(): never.
  [[nodiscard]] base::Duration wait_for(const Table& table, const bucket::LimitSpec& policy,
                                        const KeyHash& key, Tokens tokens, Instant now) const;
  // Until a new key may find room.
  [[nodiscard]] base::Duration wait_for_room(const Table& table, const bucket::LimitSpec& policy,
                                             Instant now) const;
  // Takes the memory of a key that has no counter. False: there is none.
  bool claim_memory(const Table& table, const KeyHash& key, std::string_view text, bool peek);

  // ---- changes and handovers ----

  // Whether a limit has windows, and no counters yet although it could.
  [[nodiscard]] bool lacks_counters(const bucket::LimitSpec& spec) const;
  // Whether the change must wait for the window of a limit that it changes.
  [[nodiscard]] bool awaits_window(const Configure& change, Instant now);
  // Lists the limits that get counters with the change.
  void begin_change(Configure& change, Instant now);
  // The change is applied.
  void follow(const Configure& change);
  // The log has added the credit. Corrects the outcome if the key has drawn some unlogged.
  void follow(const TopUp& top_up, Outcome& outcome);
  // Before a handover: closes all allowances. With `last`, it then counts nothing for a while.
  // Returns whether the log has everything; call again until then.
  bool wind_down(bool last, Instant now);
  void resume() { paused_until_ = {}; }
  [[nodiscard]] bool is_paused(Instant now) const {
    return now.slow < paused_until_ || log_.awaits_skip();
  }

  // ---- the log ----

  // Call in every turn.
  void follow_clock(const WallClock& clock, ShardTime stamp, Instant now) {
    log_.windows().follow(clock, store_.meta().version >= kKeptSkipsVersion, stamp, now);
  }
  // Keeps the reply if its spend is not logged yet, until take_released() has it.
  bool withhold(NodeId to, const DecisionReply& reply, base::TimePoint now) {
    return log_.replies().withhold(to, reply, now);
  }
  [[nodiscard]] std::vector<WithheldReplies::Reply> take_released() {
    return log_.replies().take_released();
  }
  // At the end of the term, when nobody knows whether their spends will be in the log.
  [[nodiscard]] std::vector<WithheldReplies::Reply> take_withheld() {
    log_.replies().release_all();
    return take_released();
  }
  // One entry is under way at a time, until applied() or failed().
  std::optional<LogCounters> next_entry(ShardTime stamp, Instant now) {
    return log_.flush(stamp, !is_paused(now), now);
  }
  void applied(Instant now) { log_.applied(now); }
  void failed() { log_.failed(); }
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const {
    return log_.next_deadline(!is_paused(now));
  }

  // ---- listings and backups ----

  // One page of a listing. Nullopt: the limit is changing, and the node has to ask again.
  [[nodiscard]] std::optional<UsageReply> read_usage(const UsageRequest& request, Instant now);
  // Adds the use of the keys from there on.
  void save_counters(const BackupPosition& from, Page page) const;
  // Whether the page may be sent: each of its quotas is converted, and has its window in the log.
  [[nodiscard]] bool is_complete(const BackupReply& reply, Instant now);

  // ---- state ----

  // Up to date, with what is not logged yet.
  [[nodiscard]] bucket::Counter counter(const Table& table, const KeyHash& key) const;
  // Until the key's next window begins.
  [[nodiscard]] base::Duration next_window_in(const Table& table, const KeyHash& key,
                                              Instant now) const {
    return log_.windows().wait_for(table.head, table.head.logged(table.calendar_of(key)), 1, now);
  }
  // 0: it is not known yet.
  [[nodiscard]] std::int64_t wall_ms(Instant now) const { return log_.windows().wall_ms(now); }
  [[nodiscard]] const CounterLog& log() const { return log_; }

 private:
  // A request with its key's policy.
  struct Ask {
    const Table& table;
    const bucket::LimitSpec& policy;
    const KeyRequest& take;
    Ticket ticket = 0;
  };

  bool decide_counted(const Table& table, const KeyRequest& take, Ticket ticket, Instant now,
                      DecisionReply& reply);
  // For a request without a reservation so far. `made` gets the mark of one that is admitted.
  bool decide_new(const Ask& ask, Instant now, DecisionReply& reply, bucket::CounterMark& made);
  // For a request that repeats one that was counted. False: it must be decided again later.
  bool confirm(const Ask& ask, Instant now);
  // Whether the conversion of this quota has yet to begin (protocol 6.18). Until then, what its
  // keys have spent and their credit lie in different tables.
  [[nodiscard]] bool awaits_counters(const bucket::LimitSpec& spec) const;
  void list(const Table& table, const UsageRequest& request, std::size_t room,
            UsageReply& reply) const;
  // Whether the key's plan is about to change, so that it must not be counted under the old one.
  [[nodiscard]] bool awaits_plan(const Table& table, const KeyHash& key, Instant now) const;
  UnloggedCounters& unlogged_of(const Table& table);
  // The logged window of that calendar. Null: the present one is not logged yet.
  const bucket::WindowSpan* window_of(const Table& table, std::uint16_t calendar,
                                      UnloggedCounters& unlogged, Instant now);
  void follow_calendar(const Table& table, const KeyHash& key);
  void follow_calendars(const Configure& change);
  void follow_old_debts(const std::string& limit);
  [[nodiscard]] QuotaKey quota_key(const Table& table, const bucket::LimitSpec& policy,
                                   const KeyHash& key, bucket::Counter& counter) const {
    return {table.head, policy, key, counter, store_.meta().version, bug_};
  }
  bool report(const Ask& ask, const bucket::Counter& logged, bucket::Counter next, Instant now,
              DecisionReply& reply);
  [[nodiscard]] std::optional<WaitedCall> waited_call(const Table& table, const KeyHash& key,
                                                      const CallName& name) const;
  // Answers a late try: this same try or a later one was counted, or the client has reported the
  // call's end.
  bool repeat(const Ask& ask, const WaitedCall& call, const QuotaKey& key, Instant now,
              DecisionReply& reply, bucket::CounterMark& made);
  // Admits a try of a proxy's check whose call is billed.
  bool repeat_check(const Ask& ask, WaitedCall call, const QuotaKey& key, Instant now,
                    DecisionReply& reply, bucket::CounterMark& made);
  // Stores the counter that a settlement leaves, and has it logged in time.
  void note_settled(const Table& table, const QuotaKey& key, std::string_view text,
                    const std::optional<WaitedCall>& call, Instant now);
  // Counts an admitted request. `call` is the record of its earlier try, and then of this one.
  Tokens admit(const KeyRequest& take, const QuotaKey& key, std::optional<WaitedCall>& call,
               bucket::CounterMark& made) const;
  // A lost leader may have counted a copy of the request, so this adds its cost to the error of the
  // key's bill (V7). Returns whether it added any.
  bool doubt_earlier_copy(const Ask& ask, const QuotaKey& key, Instant now) const;
  [[nodiscard]] bool has_room(const Ask& ask, const bucket::Counter& counter,
                              const UnloggedCounters& unlogged);
  // Stores the counter that the request leaves. False: the request must be decided again later.
  // A trial only says whether it would succeed.
  bool count(const Ask& ask, const bucket::Counter& logged, const bucket::Counter& next,
             Instant now, const std::optional<WaitedCall>& call = {}, bool is_trial = false);

  const TokenStore& store_;
  Reservations& reservations_;
  Bug bug_;
  std::shared_ptr<MemoryBudget> memory_;
  CounterLog log_;
  std::uint64_t changes_ = 0;
  base::TimePoint paused_until_{};
};

}  // namespace brigade::node
