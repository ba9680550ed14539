#include "node/admin/restore_plan.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>
#include <vector>

#include "node/store/request_ids.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr std::int64_t kCenturyMs = std::int64_t{100} * 366 * 86'400'000;
// A debt is at most one quota, so two windows fill any bucket.
constexpr int kWindowsToFill = 2;

// Moves the buckets to the window of `wall_ms`. Returns how many windows have begun meanwhile.
int pass_windows(SavedBuckets& saved, std::int64_t taken_ms, std::int64_t wall_ms) {
  if (saved.window == bucket::Window::kNone) {
    return 0;
  }
  const auto calendar = bucket::Calendar::of(saved.window, saved.window_start);
  bucket::WindowSpan window =
      saved.window_began_ms != 0 ? calendar.numbered(saved.window_began_ms) : calendar.at(taken_ms);
  saved.window_began_ms = std::max(window.number, calendar.at(wall_ms).number);
  int begun = 0;
  for (; begun < kWindowsToFill && window.ends_ms <= wall_ms; ++begun) {
    window = calendar.at(window.ends_ms);
  }
  return begun;
}

void refill_saved(SavedBuckets& saved, Duration elapsed, int windows) {
  const Tokens minted = saved.terms.rate.over(elapsed) + saved.terms.size.scaled(windows, 1);
  const bool forgiven = windows > 0 && saved.terms.size > Tokens{};
  const auto refill = [&](bucket::Spent& one) {
    const Tokens overflow = std::max(Tokens{}, minted - one.spent);
    one = {.spent = std::max(Tokens{}, one.spent - minted),
           .owed = forgiven ? Tokens{} : std::max(Tokens{}, one.owed - overflow)};
  };
  refill(saved.buckets.fresh);
  for (bucket::KeyListing::Key& key : saved.buckets.keys) {
    refill(key.spent);
  }
  for (KeptKey& one : saved.kept) {
    one.minted = std::max(Tokens{}, one.minted - minted);
  }
  if (!saved.own_terms && saved.buckets.fresh == bucket::Spent{}) {
    std::erase_if(saved.buckets.keys,
                  [](const bucket::KeyListing::Key& key) { return key.spent == bucket::Spent{}; });
  }
}

// These keys were saved in tables that they shared, and now have terms of their own. Of several
// records of a key, the one that has spent most counts.
void give_own_tables(const std::set<KeyHash>& keys, std::vector<SavedBuckets>& tables) {
  const auto total = [](const bucket::KeyListing::Key& one) {
    return one.spent.spent + one.spent.owed;
  };
  std::map<KeyHash, SavedBuckets> own;
  for (SavedBuckets& table : tables) {
    std::vector<bucket::KeyListing::Key> listed = std::exchange(table.buckets.keys, {});
    std::erase_if(listed, [&](const bucket::KeyListing::Key& one) {
      if (!keys.contains(one.key)) {
        return false;
      }
      SavedBuckets& kept = own[one.key];
      if (kept.buckets.keys.empty() || total(one) > total(kept.buckets.keys.front())) {
        kept = table;
        kept.own_terms = true;
        kept.group = 0;
        kept.buckets = {.fresh = {}, .keys = {one}};
      }
      return true;
    });
    table.buckets.keys = std::move(listed);
  }
  for (auto& [key, table] : own) {
    tables.push_back(std::move(table));
  }
}

// Collects the entries for one page.
class LoadSteps {
 public:
  LoadSteps(const BackupPage& page, std::uint64_t restore, std::uint32_t shards)
      : restore_(restore), shards_(shards), keeps_shards_(page.shards == shards) {
    // A key's shard is a number modulo the count of shards, so only these can get the page's keys.
    const std::uint32_t common = std::gcd(page.shards, shards);
    for (std::uint32_t shard = page.shard.value() % common; shard < shards; shard += common) {
      heirs_.emplace_back(shard);
    }
  }

  void add(const bucket::LimitSpec& limit) {
    entry(ShardMap::home_of(limit.name, shards_)).limits.push_back(limit);
  }
  void add(const SavedOverride& saved) {
    step(ShardMap::home_of(saved.limit, shards_)).overrides.push_back(saved);
  }
  void add(const KeyRecord& key) {
    const ShardId home = ShardMap::home_of(ShardMap::placement(key.id.limit), key.id.key, shards_);
    const auto change = [&](KeyChange::Act act, const OverrideRule& rule) {
      if (rule.terms) {
        entry(home).keys.push_back({.act = act, .id = key.id, .key = key.key, .rule = rule});
      }
    };
    change(KeyChange::Act::kDeclare, {.terms = key.declared});
    for (const bool is_next : {false, true}) {  // setting a plan removes the next one
      for (const OverrideRule& layer : key.by_hand) {
        if ((layer.layer == KeyLayer::kNext) == is_next) {
          change(KeyChange::Act::kOverride, layer);
        }
      }
    }
  }
  void add(const SavedBuckets& saved) {
    SavedBuckets without_keys = saved;
    without_keys.buckets.keys = {};
    without_keys.kept = {};
    std::map<ShardId, SavedBuckets> by_shard;
    if (saved.buckets.fresh != bucket::Spent{}) {
      for (const ShardId shard : heirs_) {
        by_shard.try_emplace(shard, without_keys);
      }
    }
    const std::uint64_t placement = ShardMap::placement(saved.limit);
    const auto part_of = [&](const KeyHash& key) -> SavedBuckets& {
      const ShardId home = ShardMap::home_of(placement, key, shards_);
      return by_shard.try_emplace(home, without_keys).first->second;
    };
    for (const bucket::KeyListing::Key& key : saved.buckets.keys) {
      part_of(key.key).buckets.keys.push_back(key);
    }
    for (const KeptKey& one : saved.kept) {
      part_of(one.key).kept.push_back(one);
    }
    for (auto& [shard, part] : by_shard) {
      step(shard).buckets.push_back(std::move(part));
    }
  }
  void add(const BanRecord& ban) {
    step(ShardMap::home_of(ShardMap::placement(ban.id.limit), ban.id.key, shards_))
        .bans.push_back(ban);
  }
  void add(const WindowEntry& entry) {
    step(ShardMap::home_of(ShardMap::placement(entry.id.limit), entry.id.key, shards_))
        .windows.push_back(entry);
  }
  void add(Notice notice) {
    notice.after = keeps_shards_ ? notice.after : 0;  // that one may go to another shard
    step(ShardMap::home_of(ShardMap::placement(notice.id.limit), notice.id.key, shards_))
        .notices.push_back(notice);
  }
  void add(const SavedUsage& saved) {
    std::map<ShardId, std::vector<KeyUse>> by_shard;
    const std::uint64_t placement = ShardMap::placement(saved.limit);
    for (const KeyUse& key : saved.keys) {
      by_shard[ShardMap::home_of(placement, key.key, shards_)].push_back(key);
    }
    for (auto& [shard, keys] : by_shard) {
      step(shard).usage.push_back({.limit = saved.limit,
                                   .present = saved.present,
                                   .previous = saved.previous,
                                   .keys = std::move(keys)});
    }
  }
  // What a crash has withheld holds for keys without a counter, too.
  void add(const SavedCounters& saved) {
    std::map<ShardId, std::vector<KeyCounter>> by_shard;
    for (const ShardId shard : heirs_) {
      by_shard.try_emplace(shard);
    }
    const std::uint64_t placement = ShardMap::placement(saved.table.limit);
    for (const KeyCounter& one : saved.keys) {
      by_shard[ShardMap::home_of(placement, one.key, shards_)].push_back(one);
    }
    for (auto& [shard, keys] : by_shard) {
      step(shard).counters.push_back({.table = saved.table, .keys = std::move(keys)});
    }
  }
  // An id does not tell its key, so every shard that may have the key remembers it.
  void add(const SavedId& id) {
    for (const ShardId shard : heirs_) {
      step(shard).ids.push_back(id);
    }
  }

  std::map<ShardId, Configure> take() {
    for (auto& [shard, step] : steps_) {
      entries_[shard].restore = std::move(step);
    }
    return std::move(entries_);
  }

 private:
  Restore& step(ShardId shard) {
    return steps_.try_emplace(shard, Restore{.step = Restore::Step::kLoad, .number = restore_})
        .first->second;
  }
  Configure& entry(ShardId shard) {
    step(shard);
    return entries_[shard];
  }

  std::uint64_t restore_;
  std::uint32_t shards_;
  bool keeps_shards_;
  std::vector<ShardId> heirs_;
  std::map<ShardId, Configure> entries_;
  std::map<ShardId, Restore> steps_;
};

}  // namespace

Duration age_of(const BackupPage& page, std::int64_t wall_ms, Drift drift) {
  return drift.derate(
      base::milliseconds(std::clamp<std::int64_t>(wall_ms - page.taken_ms, 0, kCenturyMs)));
}

void bring_forward(BackupPage& page, std::int64_t wall_ms, Drift drift) {
  const Duration elapsed = age_of(page, wall_ms, drift);
  const auto expired = [&](const OverrideRule& rule) {
    // The key's leader turns a next plan into its plan.
    return rule.expires_ms > 0 && rule.expires_ms <= wall_ms && rule.layer != KeyLayer::kNext;
  };
  std::erase_if(page.overrides, [&](const SavedOverride& one) { return expired(one.rule); });
  for (SavedBuckets& saved : page.buckets) {
    refill_saved(saved, elapsed, pass_windows(saved, page.taken_ms, wall_ms));
  }
  std::set<KeyHash> left_plan;
  for (KeyRecord& key : page.keys) {
    const bool had_plan = !key.has_own_policy();
    std::erase_if(key.by_hand, expired);
    if (had_plan && key.has_own_policy()) {
      left_plan.insert(key.id.key);
    }
  }
  give_own_tables(left_plan, page.buckets);
  std::erase_if(page.bans, [&](const BanRecord& ban) {
    return std::max(ban.ends_ms, ban.kept_ms) <= wall_ms;
  });
  std::erase_if(page.windows, [&](const WindowEntry& entry) { return entry.ends <= elapsed; });
  for (WindowEntry& entry : page.windows) {
    entry.ends -= elapsed;
  }
  std::erase_if(page.ids,
                [&](const SavedId& id) { return id.age + elapsed > RequestIds::kWindow; });
}

std::map<ShardId, Configure> load_steps(const BackupPage& page, std::uint64_t restore,
                                        std::uint32_t shards) {
  LoadSteps steps(page, restore, shards);
  const auto add_all = [&](const auto& items) {
    for (const auto& item : items) {
      steps.add(item);
    }
  };
  add_all(page.limits);
  add_all(page.overrides);
  add_all(page.keys);
  add_all(page.buckets);
  add_all(page.ids);
  add_all(page.bans);
  add_all(page.usage);
  add_all(page.counters);
  add_all(page.notices);
  add_all(page.windows);
  return steps.take();
}

}  // namespace brigade::node
