// Decides strict limits, where every acquire is a log entry. It owns the request ids (one effect
// for each id), the reservations, what can still be refunded to each bucket, and the entries of
// sliding windows. The buckets themselves are in LoggedBuckets.
//
// Threads: single-threaded (owner: token store). Limits: kMaxReservations, and those of RequestIds.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/features/sliding/store/sliding_windows.h"
#include "node/store/engine.h"
#include "node/store/limit_catalog.h"
#include "node/store/logged_buckets.h"
#include "node/store/pending_writes.h"
#include "node/store/request_ids.h"
#include "node/store/share_ledgers.h"
#include "node/store/strict_refunds.h"
#include "node/types/injected_bugs.h"
#include "node/types/records.h"
#include "node/types/reservations.h"

namespace brigade::node {

class StrictLimits {
 public:
  // Settled reservations count too; each is kept for Reservations::kWindow.
  static constexpr std::size_t kMaxReservations = 65'536;

  // The other parts of the store that a decision reads.
  struct View {
    const LimitCatalog& catalog;
    const ShareLedgers& ledgers;
    const LoggedBuckets& buckets;
    const CounterTables& counters;
    ShardTime now;
  };
  // The same for those that it changes.
  struct Context {
    const LimitCatalog& catalog;
    const ShareLedgers& ledgers;
    LoggedBuckets& buckets;
    CounterTables& counters;
    ShardTime now;
    std::int64_t wall_ms = 0;      // of a StrictBatch
    ShardTime calls_forgotten{0};  // likewise: as in MetaRecord

    [[nodiscard]] View view() const { return {catalog, ledgers, buckets, counters, now}; }
  };
  struct Judged {
    StrictAnswer answer;
    bool has_effect = false;  // the take changes the store
  };

  explicit StrictLimits(Bug bug) : bug_(bug), reservations_(kMaxReservations, true, bug) {}

  // ---- a StrictBatch entry ----

  // Forgets old ids and reservations, before a batch with so many takes.
  void expire(std::size_t takes, const MetaRecord& meta);
  // Decides all takes of the batch, then all its settlements.
  Outcome apply(const StrictBatch& batch, const Context& shard);
  // What apply() would answer. Nullopt: the take may change something, or is a rare case.
  [[nodiscard]] std::optional<StrictAnswer> preview(const StrictTake& take,
                                                    const View& shard) const;
  // The same for the takes of one request. False: no answers were added.
  bool preview(std::span<const StrictTake> takes, const View& shard,
               std::vector<StrictAnswer>& answers) const;

  // Of a few keys of a sliding limit, the one whose window is empty first under its present terms.
  [[nodiscard]] std::optional<SlidingWindows::Leaving> first_to_leave(
      const LedgerId& from, const LimitCatalog& catalog) const;

  // ---- changes of limits and keys ----

  // Records the id of an operator's reset, so that a retry has no effect.
  void remember_reset(const KeyHash& id, const MetaRecord& meta);
  // A key's bucket has a new name. Its reservations follow; other refunds are given up.
  void move_bucket(const LedgerId& from, const LedgerId& to);
  // The same for a record that was left behind with `spent`. Also for other kinds of limits.
  void follow_move(const LedgerId& from, const LedgerId& to, Tokens spent);
  // Nothing that was taken from this bucket can be given back any more.
  void end_refunds(const LedgerId& id);
  // The key's counter has changed its calendar.
  void follow_calendar(const CounterTables::Table& table, const KeyHash& key,
                       ClusterVersion version) {
    reservations_.follow_calendar(table.head, key, table.calendar_of(key), version);
  }
  // Forgets the reservations and refunds of these limits. Their tokens stay spent.
  void forget_limits(const std::set<std::string>& limits);

  // ---- restores ----

  // Does nothing if the id is known.
  void remember(const StrictIdRecord& id);
  // Forgets about `most` request ids, however young they are.
  void forget_ids(std::size_t most, ShardTime now);

  // ---- calls of quotas ----

  // Calls until then may be billed without a record, for example since a limit was not strict.
  void doubt_calls(ShardTime until) { forgotten_ = std::max(forgotten_, until); }
  // The latest such time in this entry.
  [[nodiscard]] ShardTime forgotten() const { return forgotten_; }
  [[nodiscard]] ShardTime take_forgotten() { return std::exchange(forgotten_, ShardTime{0}); }
  // Keeps the calls of a quota that is not strict among the ids.
  void remember(const std::vector<WaitedCall>& calls, const MetaRecord& meta);
  [[nodiscard]] std::optional<WaitedCall> waited_call(const KeyHash& id) const;
  // Keeps the id or the reservation of a take that was admitted. `mark`: if a counter has it.
  void remember_take(const StrictTake& take, const LedgerId& id, const bucket::CounterMark& mark,
                     StrictAnswer& answer, const Context& shard);
  // Remembers how much is taken for a reservation that the log does not keep, and with a `settler`
  // that it has ended. Its id then takes no excess twice.
  void note_cost(const KeyHash& id, Tokens cost, std::uint64_t settler, ShardTime now);
  // Adds the record, or replaces that of its id.
  void put(const StrictIdRecord& record);
  // Whether a repeat of this id would be admitted.
  [[nodiscard]] bool has_admitted(const KeyHash& id) const;
  // The number of the call that has this id; 0: none.
  [[nodiscard]] std::uint64_t call_of(const KeyHash& id) const;

  [[nodiscard]] Bug bug() const { return bug_; }
  [[nodiscard]] Reservations& reservations() { return reservations_; }
  [[nodiscard]] SlidingWindows& windows() { return windows_; }
  [[nodiscard]] const SlidingWindows& windows() const { return windows_; }
  [[nodiscard]] const RequestIds& ids() const { return ids_; }
  [[nodiscard]] const Reservations& reservations() const { return reservations_; }
  [[nodiscard]] StrictRefunds& refunds() { return refunds_; }
  [[nodiscard]] const StrictRefunds& refunds() const { return refunds_; }

  // ---- records ----

  // False: the record is invalid, or contradicts earlier ones.
  bool restore(const StrictRefundsRecord& record) { return refunds_.restore(record); }
  bool restore(const StrictIdRecord& record);
  bool restore(const Reservation& record);
  // Notes the reservations that changed, for take_writes(). Call it after each command.
  void keep_reservations();
  // Adds the changes of ids, refunds and reservations.
  void take_writes(const Codec& codec, std::vector<RecordWrite>& writes);
  void check_invariants() const;

 private:
  void forget_old_ids(std::size_t takes, const MetaRecord& meta);
  void drop_ids(ShardTime now, std::size_t most);
  // Nullopt: the take is for the log to decide.
  [[nodiscard]] std::optional<StrictAnswer> decline(const StrictTake& take,
                                                    const KeyEngine& found) const;
  // Changes nothing.
  [[nodiscard]] Judged judge(const StrictTake& take, const bucket::LimitSpec& spec,
                             const View& shard) const;
  [[nodiscard]] bool has_room(const StrictTake& take, const bucket::LimitSpec& spec,
                              const LoggedBuckets::Limit& table, const View& shard) const;
  StrictAnswer decide(const StrictTake& take, const Context& shard);
  // Adds an answer for each take.
  void decide_jointly(std::span<const StrictTake> takes, const Context& shard,
                      std::vector<StrictAnswer>& answers);
  Judged take_tokens(const StrictTake& take, const bucket::LimitSpec& spec, const Context& shard);
  void charge(const StrictTake& take, const bucket::LimitSpec& spec, StrictAnswer& answer,
              const Context& shard);
  std::optional<StrictAnswer> taken_before(const StrictTake& take, const Context& shard);
  StrictRefundsRecord cut_refundable(const LedgerId& id, Tokens burst, const Context& shard);
  [[nodiscard]] std::optional<StrictRefundsRecord> refunds_of(const LedgerId& id,
                                                              const Context& shard) const;
  [[nodiscard]] LedgerId refunded_bucket(const LedgerId& ledger, const Context& shard) const;
  Settled give_back(const StrictSettle& settle, const Context& shard);
  Settled apply(const StrictSettle& settle, const Context& shard);
  Settled end(const StrictSettle& settle, const Context& shard);
  Settled settle_one(const StrictSettle& settle, const Context& shard);
  // Settles the reservation of a bucket with these terms, and puts back what is unused.
  Settled refund(const Reservation& one, const StrictSettle& settle, const bucket::LimitSpec& spec,
                 const Context& shard);
  // Returns the part that nothing has taken.
  Tokens take_excess(const LedgerId& bucket, Tokens excess, const Context& shard);

  Bug bug_;
  StrictRefunds refunds_;
  RequestIds ids_;
  Reservations reservations_;
  SlidingWindows windows_;
  PendingWritesOf<StrictIdRecord> id_writes_;
  PendingWritesOf<Reservation> reservation_writes_;
  ShardTime forgotten_{0};
};

// An answer that tells the key's own terms, if it has any.
[[nodiscard]] StrictAnswer answer_under(const bucket::LimitSpec& policy, const StrictTake& take);

}  // namespace brigade::node
