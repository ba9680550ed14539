#include "node/leader/shard_backup.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

// The room of a page, counted in plain keys. It keeps the work of one turn to a few milliseconds,
// both here and where the page is restored, and the page far below the largest HTTP body.
constexpr std::size_t kPageRoom = 2048;
constexpr std::size_t kLimitCost = 64;
constexpr std::size_t kOwnKeyCost = 16;
constexpr std::size_t kTermsCost = 5;  // of a plan, or of a key that names one
constexpr std::size_t kTableCost = 8;
constexpr std::size_t kIdCost = 4;  // it may be restored into every shard
constexpr std::size_t kBytesPerCost = 32;
constexpr std::size_t kNamesPerPage = 1024;

// One table of buckets, in the leader's memory or in the log.
struct SourceTable {
  SavedBuckets saved;  // without keys
  std::string policy;
  const bucket::KeyBuckets* keys = nullptr;
  base::TimePoint now;  // on the table's clock
  bool prepaid = false;
};

struct SourceKey {
  KeyHash key;
  std::size_t table = 0;  // the position of one that has it; behind the last: it has its own terms
  friend auto operator<=>(const SourceKey&, const SourceKey&) = default;
};

bucket::Spent storable(const bucket::Spent& spent) {
  constexpr Tokens kMost = Tokens::micro(Tokens::kMaxMicro);
  return {.spent = std::clamp(spent.spent, Tokens{}, kMost), .owed = std::min(spent.owed, kMost)};
}

class PageReader {
 public:
  PageReader(const TokenStore& store, const OwnedBuckets& owned, Bug bug, Instant now)
      : store_(store), owned_(owned), bug_(bug), now_(now), stamp_(owned.ahead().stamp(now)) {}

  BackupReply read(const BackupPosition& from) {
    reply_.page.shard = store_.shard();
    reply_.page.version = store_.meta().version;
    reply_.restore = store_.meta().restore;
    reply_.seed = store_.meta().seed;
    reply_.has_limits = !store_.limits().empty();
    reply_.has_throttles = store_.buckets().implicit_limits() > 0;
    reply_.next.part = from.part;
    switch (from.part) {
      case BackupPosition::Part::kSummary:
        for (const auto& [name, config] : store_.limits()) {
          if (config.spec.protect && store_.is_home(name)) {
            reply_.protected_limit = name;
          }
        }
        break;
      case BackupPosition::Part::kLimits:
      case BackupPosition::Part::kKeys:
        read_by_name(from);
        break;
      case BackupPosition::Part::kUsage:
        break;  // it comes once the tallies have all become counters
      case BackupPosition::Part::kCounters:
        owned_.quotas().save_counters(from, {reply_, kPageRoom, kTableCost});
        break;
      case BackupPosition::Part::kNotices:
        read_notices(from.key.low);
        break;
      case BackupPosition::Part::kReservations:
        read_reservations(from.key);
        break;
      case BackupPosition::Part::kIds:
        store_.request_ids().walk(from.key, [&](const StrictIdRecord& id) { return add_id(id); });
        break;
      case BackupPosition::Part::kWindows:
        read_windows(from.key);
        break;
      case BackupPosition::Part::kBans:
        read_bans(from.key);
        break;
    }
    return std::move(reply_);
  }

 private:
  [[nodiscard]] bool full() const { return used_ >= kPageRoom; }
  void stop_at(const std::string& limit, const KeyHash& key) {
    reply_.more = true;
    reply_.next.limit = limit;
    reply_.next.key = key;
  }

  // The first names from there on: of declared limits, deleted ones and those of CL.THROTTLE.
  [[nodiscard]] std::set<std::string> names_from(const std::string& from) const {
    std::set<std::string> names;
    for (auto limit = store_.limits().lower_bound(from);
         limit != store_.limits().end() && names.size() <= kNamesPerPage; ++limit) {
      names.insert(limit->first);
    }
    for (std::string& name : store_.buckets().names_from(from, kNamesPerPage + 1)) {
      names.insert(std::move(name));
    }
    for (const auto& [name, table] : owned_.in_memory().tables()) {
      if (table.implicit && name >= from) {
        names.insert(name);
      }
    }
    return names;
  }

  void read_by_name(const BackupPosition& from) {
    std::size_t seen = 0;
    for (const std::string& name : names_from(from.limit)) {
      if (full() || ++seen > kNamesPerPage) {
        stop_at(name, {});
      } else if (from.part == BackupPosition::Part::kKeys) {
        read_keys(name, name == from.limit ? from.key : KeyHash{});
      } else if (store_.is_home(name)) {
        read_limit(name);
      }
      if (reply_.more) {
        return;
      }
    }
  }

  // `policy` is the name of the limit, of one of its groups, or of the own terms of one of its
  // keys.
  [[nodiscard]] std::optional<SourceTable> table_of(const std::string& limit,
                                                    const std::string& policy, bool per_key) const {
    const ConfigRecord* config = store_.limit(policy);
    SourceTable table{.saved = {.limit = limit,
                                .per_key = per_key,
                                .own_terms = TableId(policy).is_of_key(),
                                .group = TableId(policy).group()},
                      .policy = policy,
                      .now = base::TimePoint(stamp_)};
    const auto& tables = owned_.in_memory().tables();
    const auto held = tables.find(policy);
    if (held != tables.end() && (held->second.implicit || held->second.spec.per_key) == per_key) {
      table.keys = &held->second.keys;
      table.now = now_.slow;
      table.saved.implicit = held->second.implicit;
    } else if (const auto* logged = store_.buckets().find(TableId(policy, per_key))) {
      table.keys = &logged->keys;
      table.prepaid = logged->ahead && logged->keys.terms().size > Tokens{};
      table.saved.implicit = logged->implicit;
      table.saved.ahead = logged->ahead;
      table.saved.window_began_ms = logged->window;
    } else {
      return std::nullopt;
    }
    table.saved.terms = table.keys->terms();
    if (config == nullptr && table.saved.group != 0 && table.saved.terms.rate == Rate{}) {
      config = store_.limit(limit);  // a removed group keeps its quota until the window ends
    }
    if (config != nullptr) {
      table.saved.window = config->spec.window;
      table.saved.window_start = config->spec.window_start;
    }
    return table;
  }

  // For a slow key the log has too much as spent (its credit) or too little (the allowance). The
  // owner knows the true level.
  [[nodiscard]] bucket::Spent spent_of(const SourceTable& table, const KeyHash& key) const {
    bucket::Spent spent = table.keys->spent(key, table.now);
    if (table.prepaid && bug_ != Bug::kBackupFromLog) {
      spent.spent = table.saved.terms.size -
                    owned_.ahead().spendable({.limit = table.policy, .key = key}, now_);
    }
    return storable(spent);
  }

  [[nodiscard]] bucket::Spent fresh_of(const SourceTable& table) const {
    bucket::Spent fresh = table.keys->fresh(table.now);
    const Tokens undeducted = owned_.ahead().allowances().inherited(table.policy);
    fresh.spent += std::clamp(table.saved.terms.size - fresh.spent, Tokens{}, undeducted);
    return storable(fresh);
  }

  void read_limit(const std::string& name) {
    const ConfigRecord* config = store_.limit(name);
    if (config != nullptr) {
      reply_.page.limits.push_back(config->spec);
      const bucket::LimitSpec& spec = config->spec;
      used_ += kLimitCost + spec.match.bytes() / kBytesPerCost +
               kTermsCost * (spec.plans.list().size() + spec.match.groups().size());
    }
    const auto& overrides = store_.overrides();
    for (auto one = overrides.lower_bound({name, NodeId()});
         one != overrides.end() && one->first.first == name; ++one) {
      const OverrideRule& rule = one->second.rule;
      reply_.page.overrides.push_back({.limit = name, .node = one->second.node, .rule = rule});
      used_ += kTableCost + rule.reason.size() / kBytesPerCost;
    }
    const Ledger* ledger = store_.ledger({.limit = name, .key = {}});
    const KeyHash whole = LoggedBuckets::whole_of(name).key;
    if (ledger != nullptr && config != nullptr &&
        bucket::has_shares(bucket::kind_of(config->spec))) {
      read_pool(name, *ledger);
    } else if (auto table = table_of(name, name, false)) {
      // While nodes still hold shares of a limit that is no longer spread, its bucket is empty.
      const bucket::Spent spent =
          ledger == nullptr
              ? spent_of(*table, whole)
              : bucket::Spent{.spent = std::max(table->saved.terms.size, ledger->pool().owed),
                              .owed = {}};
      table->saved.buckets.keys.push_back({.key = whole, .spent = storable(spent)});
      reply_.page.buckets.push_back(std::move(table->saved));
      used_ += kTableCost;
    }
  }

  // Counts all shares as spent. The node that asked subtracts what their holders report.
  void read_pool(const std::string& name, const Ledger& ledger) {
    SavedBuckets saved{.limit = name, .terms = {.rate = ledger.rate(), .size = ledger.burst()}};
    saved.buckets.keys.push_back(
        {.key = LoggedBuckets::whole_of(name).key,
         .spent = storable(
             {.spent = ledger.burst() - ledger.level_at(stamp_), .owed = ledger.pool().owed})});
    reply_.page.buckets.push_back(std::move(saved));
    GrantedTokens granted{.limit = name, .tokens = {}};
    for (const auto& [account, share] : ledger.shares()) {
      granted.tokens = std::min(granted.tokens + share.granted, Tokens::micro(Tokens::kMaxMicro));
    }
    reply_.spread.push_back(std::move(granted));
  }

  // The limit's own table and those of its groups. A table of CL.THROTTLE may be only in memory.
  [[nodiscard]] std::vector<SourceTable> tables_of(const std::string& name) const {
    std::vector<std::string> policies = store_.buckets().tables_of(name);
    if (policies.empty() || policies.front() != name) {
      policies.insert(policies.begin(), name);
    }
    std::vector<SourceTable> tables;
    for (const std::string& policy : policies) {
      if (auto table = table_of(name, policy, true)) {
        table->saved.buckets.fresh = fresh_of(*table);
        tables.push_back(*std::move(table));
      }
    }
    return tables;
  }

  // The first keys from there on, in order: more than fit into the page, unless there are no more.
  [[nodiscard]] std::vector<SourceKey> keys_from(const std::string& name,
                                                 const std::vector<SourceTable>& tables,
                                                 const KeyHash& from) const {
    std::vector<SourceKey> keys;
    store_.key_limits().walk({.limit = name, .key = from}, [&](const KeyRecord& own) {
      if (own.id.limit == name) {
        keys.push_back({.key = own.id.key, .table = tables.size()});
      }
      return own.id.limit == name && keys.size() <= kPageRoom;
    });
    std::optional<KeyHash> last;  // the page is full before this key
    const auto merge = [&](const bucket::KeyBuckets& source, std::size_t table) {
      const std::size_t before = keys.size();
      source.walk(from, [&](const KeyHash& key) {
        keys.push_back({.key = key, .table = table});
        return keys.size() - before <= kPageRoom && (!last || key < *last);
      });
      std::ranges::inplace_merge(keys, keys.begin() + static_cast<std::ptrdiff_t>(before));
      keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
      for (std::size_t i = kPageRoom; i < keys.size(); ++i) {
        if (keys[i].key != keys[i - 1].key) {
          last = keys[i].key;
          keys.resize(i + 1);
        }
      }
    };
    for (std::size_t i = 0; i < tables.size(); ++i) {
      merge(*tables[i].keys, i);
      if (const Allowance* allowance = owned_.ahead().allowances().find(tables[i].policy)) {
        merge(allowance->levels(), i);
      }
    }
    return keys;
  }

  // One walk covers the keys of all tables of the limit, so none is missed when it moves from one
  // to another between two pages.
  void read_keys(const std::string& name, const KeyHash& from) {
    std::vector<SourceTable> tables = tables_of(name);
    std::optional<KeyHash> previous;
    for (const auto& [key, table] : keys_from(name, tables, from)) {
      const bool again = std::exchange(previous, key) == key;
      if (full() && !again) {
        stop_at(name, {.high = key.high, .low = key.low + (bug_ == Bug::kBackupSkipsKey ? 1 : 0)});
        break;
      }
      ++used_;
      const KeyRecord* own = store_.key_limits().record(key);
      if (own != nullptr && !again) {
        read_own_key(*own, tables);
      }
      if (table < tables.size()) {
        read_place(tables[table], key);
      }
      if (table < tables.size() && (own == nullptr || is_left_behind(*own, tables[table]))) {
        bucket::KeyListing& listing = tables[table].saved.buckets;
        const bucket::Spent spent = spent_of(tables[table], key);
        if (spent != listing.fresh) {
          listing.keys.push_back({.key = key, .spent = spent});
        }
      }
    }
    for (SourceTable& table : tables) {
      bucket::KeyListing& listing = table.saved.buckets;
      if (!listing.keys.empty() || listing.fresh != bucket::Spent{} || !table.saved.kept.empty()) {
        listing.fresh = bug_ == Bug::kBackupWithoutDefault ? bucket::Spent{} : listing.fresh;
        reply_.page.buckets.push_back(std::move(table.saved));
        used_ += kTableCost;
      }
    }
  }

  void read_place(SourceTable& table, const KeyHash& key) const {
    if (table.keys->balance(key).owed < 0 && spent_of(table, key) == bucket::Spent{}) {
      table.saved.kept.push_back({.key = key, .minted = table.keys->kept_for(key, table.now)});
    }
  }

  // Whether a key with a plan may have a bucket in this table, which is not its plan's.
  [[nodiscard]] bool is_left_behind(const KeyRecord& key, const SourceTable& table) const {
    return !key.has_own_policy() && store_.bucket_of(key.id).limit != table.policy;
  }

  void read_own_key(const KeyRecord& own, std::vector<SourceTable>& tables) {
    if (bug_ != Bug::kBackupWithoutTerms || own.by_hand.empty()) {
      reply_.page.keys.push_back(own);
    }
    const bool has_plan = !own.has_own_policy();
    std::size_t bytes = own.key.size();
    for (const OverrideRule& layer : own.by_hand) {
      bytes += layer.reason.size();
    }
    // A restore sets the layers one by one.
    used_ += (has_plan ? kTermsCost : kOwnKeyCost) * std::max<std::size_t>(1, own.by_hand.size()) +
             bytes / kBytesPerCost;
    if (has_plan) {
      // Also at the default level: restoring its plan may give it a record with less.
      const auto table =
          std::ranges::find(tables, store_.bucket_of(own.id).limit, &SourceTable::policy);
      if (table != tables.end()) {
        table->saved.buckets.keys.push_back(
            {.key = own.id.key, .spent = spent_of(*table, own.id.key)});
      }
      return;
    }
    if (auto table = table_of(own.id.limit, TableId::name_of_key(own.id), true)) {
      table->saved.buckets.keys.push_back(
          {.key = own.id.key, .spent = spent_of(*table, own.id.key)});
      reply_.page.buckets.push_back(std::move(table->saved));
    }
  }

  void read_notices(std::uint64_t from) {
    const NoticeFeed::ByNumber& all = store_.counters().notices().all();
    for (auto one = all.lower_bound(from); one != all.end(); ++one) {
      if (full()) {
        return stop_at({}, {.low = one->first});
      }
      reply_.page.notices.push_back(one->second);
      used_ += kIdCost + one->second.key.size() / kBytesPerCost;
    }
  }

  // A reservation cannot be settled after a restore, but a retry must not be charged again.
  void read_reservations(const KeyHash& from) {
    const auto& all = store_.reservations().all();
    for (auto one = all.lower_bound(from); one != all.end() && !reply_.more; ++one) {
      const Reservation& made = one->second;
      if (made.reserved > Tokens{}) {
        add_id({.id = made.id, .applied = made.since, .remaining = made.remaining});
      }
    }
  }

  void read_bans(const KeyHash& from) {
    const BanTable::ByKey& all = store_.bans().all();
    for (auto ban = all.lower_bound(from); ban != all.end(); ++ban) {
      if (full()) {
        return stop_at({}, ban->first);
      }
      reply_.page.bans.push_back(ban->second);
      used_ += kIdCost + ban->second.key.size() / kBytesPerCost;
    }
  }

  void read_windows(const KeyHash& from) {
    store_.strict().windows().save(from, stamp_, [&](const KeyHash& key, const auto& entries) {
      if (full()) {
        stop_at({}, key);
        return false;
      }
      reply_.page.windows.insert(reply_.page.windows.end(), entries.begin(), entries.end());
      used_ += 1 + 2 * entries.size();
      return true;
    });
  }

  // Returns false if the page is full. Only clients repeat an id in another cluster.
  bool add_id(const StrictIdRecord& record) {
    if (full()) {
      stop_at({}, record.id);
      return false;
    }
    const base::Duration age = std::max(base::Duration::zero(), stamp_ - record.applied);
    const bool needed =
        is_clients(record.id) && age <= RequestIds::kWindow && !record.end.is_void();
    if (needed) {
      reply_.page.ids.push_back({.id = record.id, .age = age, .remaining = record.remaining});
    }
    used_ += needed ? kIdCost : 1;
    return true;
  }

  const TokenStore& store_;
  const OwnedBuckets& owned_;
  Bug bug_;
  Instant now_;
  ShardTime stamp_;
  BackupReply reply_;
  std::size_t used_ = 0;
};

}  // namespace

std::optional<BackupReply> read_backup(const LeaderContext& context, OwnedBuckets& owned,
                                       const BackupRequest& request, Instant now) {
  if (!context.store.counters().converting().empty()) {
    return std::nullopt;
  }
  BackupReply reply = PageReader(context.store, owned, context.rules.bug, now).read(request.from);
  reply.ticket = request.ticket;
  return owned.quotas().is_complete(reply, now) ? std::optional(std::move(reply)) : std::nullopt;
}

}  // namespace brigade::node
