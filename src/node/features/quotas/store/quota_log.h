// What the rest of a shard's store may do with its quotas (protocol 6.7, 6.13). No other header of
// this folder is included outside it, but for the tables that engine.h hands out.
//
// Threads: single-threaded. The classes have no state, and live for one step of a command.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/store/strict_limits.h"

namespace brigade::node {

// Decides and settles strict quotas, and applies what the owners of the others have counted.
class QuotaLog {
 public:
  QuotaLog(StrictLimits& strict, const StrictLimits::Context& shard)
      : strict_(strict), shard_(shard) {}

  // Changes nothing. Nullopt: the key's counter is not ready to be read.
  [[nodiscard]] static std::optional<StrictLimits::Judged> preview(const StrictTake& take,
                                                                   const KeyEngine& found,
                                                                   const StrictLimits& strict,
                                                                   const StrictLimits::View& shard);
  // Requires: the engine is kStrictCounter, and the take repeats none.
  StrictAnswer decide(const StrictTake& take, const KeyEngine& found);
  // Answers a take that has the id of a known call. Nullopt: there is no such call, or the take
  // must be counted as a new one.
  std::optional<StrictAnswer> repeat(const StrictTake& take);
  // Call before a reservation is added. If another must be dropped for it, that one's id is still
  // remembered.
  void make_room();

  // Each of these returns nullopt if the settlement is not of its kind. They are for a call that is
  // kept, for another reservation, and for an acquire without one, which was `taken` then.
  std::optional<Settled> settle_call(const StrictSettle& settle);
  std::optional<Settled> settle(const StrictSettle& settle, const LedgerId& id);
  std::optional<Settled> give_back(const StrictSettle& settle, std::optional<ShardTime> taken);
  // What a settlement is told of a call that has ended, or whose id another call has now.
  [[nodiscard]] static Settled settled_before(const StrictIdRecord& call, const CallName& name,
                                              Tokens actual, std::uint64_t settler);

  void apply(const LogCounters& command, const MetaRecord& meta);
  // Goes on with the tables' passes.
  void work();

 private:
  StrictLimits& strict_;
  StrictLimits::Context shard_;
};

// Keeps the counters in step with changes of limits and keys (protocol 6.18, 6.21). Each function
// does nothing for a limit that has no counters, unless it gives it some.
class QuotaChanges {
 public:
  QuotaChanges(StrictLimits& strict, const StrictLimits::Context& shard)
      : strict_(strict), shard_(shard) {}

  // ---- limits ----

  // Gives counters to a quota as it is declared now.
  void convert(const bucket::LimitSpec& spec) const;
  // The catalog has `spec` now. Returns whether the limit gets its counters by that.
  [[nodiscard]] bool declare(const std::optional<bucket::LimitSpec>& before,
                             const bucket::LimitSpec& spec) const;
  // Call after limits have got counters: their reservations follow.
  void adopt_reservations() const;
  // Call after the keys have followed a limit that charged overdrafts.
  void cancel_debts(const std::string& limit) const;
  // The limit is declared without windows.
  void end(const std::string& limit) const;
  // Call last in each Configure.
  void note(const Configure& command) const;

  // ---- keys ----

  // Whether the limit has a place for the calendar of a key with this record.
  [[nodiscard]] bool has_room(const KeyRecord& record) const;
  // Call these two before and after the key's record changes.
  void prepare(const LedgerId& key) const;
  void follow(const LedgerId& key) const;
  void reset(const LedgerId& key) const;
  void top_up(const TopUp& top_up, ClusterVersion version, Outcome& outcome) const;
  void forget_texts(const std::vector<LedgerId>& keys) const;
  void restore(const SavedCounters& saved) const;

 private:
  StrictLimits& strict_;
  StrictLimits::Context shard_;
};

// The stored use of a shard's quotas in both forms: counters, and the tallies that buckets have
// before cluster version 10 (protocol 6.19).
class QuotaRecords {
 public:
  QuotaRecords(LoggedBuckets& buckets, CounterTables& counters)
      : buckets_(buckets), counters_(counters) {}

  // ---- what bills may have lost ----

  void lose_leader(ShardTime now, Bug bug);
  // A Handover or a change could not list all prepaid tokens.
  void lose_unlisted(ShardTime now);
  void note_handover();
  void note_recovery();

  // ---- entries about buckets ----

  void follow_declared(const std::vector<std::string_view>& limits, const LimitCatalog& catalog);
  // Call these two before and after the entry's spends and moves.
  void correct(const SpendAhead& command, Bug bug);
  void complete(const SpendAhead& command, const LimitCatalog& catalog);
  void name(const LedgerId& key, const std::string& text);

  // ---- records and backups ----

  bool restore(const UsageTableRecord& record);
  bool restore(const UsageRecord& record);
  // Erases so many keys of each kind, and returns whether none is left.
  bool clear_some(std::size_t keys);
  void load(const std::vector<SavedUsage>& saved);
  void finish_restore();

 private:
  LoggedBuckets& buckets_;
  CounterTables& counters_;
};

void visit_tally_tables(const LoggedBuckets& buckets, const RecordVisit& visit);
// Goes on from a position in kUsage or a later part. Returns whether there are more records.
bool visit_quota_keys(const LoggedBuckets& buckets, const CounterTables& counters,
                      RecordPosition& from, std::size_t most, const RecordVisit& visit);

// Whether the log needs the key's text with its next take. `may_erase`: a refund may come first.
[[nodiscard]] bool lacks_key_text(const CounterTables& counters, const LedgerId& key,
                                  bool may_erase);
struct TallySizes {
  std::size_t keys = 0;
  std::size_t text_bytes = 0;
};
[[nodiscard]] TallySizes tally_sizes(const LoggedBuckets& buckets);

// Only counters know overage, and the credit in the table that a former quota has left. Such a
// policy decides nothing from buckets.
[[nodiscard]] bool needs_counters(const bucket::LimitSpec& policy, const CounterTables& counters);
// The key's counter, up to date, with whatever of it has yet to be converted.
[[nodiscard]] bucket::Counter converted_counter(const CounterTables::Table& table,
                                                const KeyHash& key, const LimitCatalog& catalog,
                                                const LoggedBuckets& buckets, ShardTime now);
// Whether the table is of in-memory buckets. What a crash took from those is not converted (G7).
[[nodiscard]] bool is_passing(const LoggedBuckets::Limit& table);

}  // namespace brigade::node
