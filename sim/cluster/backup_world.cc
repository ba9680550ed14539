#include "sim/cluster/backup_world.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "sim/cluster/backup_site.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace {

constexpr Duration kSiteBootsIn = base::milliseconds(2500);
constexpr Duration kLoadBeforeBackup = base::seconds(3);
constexpr Duration kBusyKeysEvery = base::milliseconds(100);
constexpr int kOperatorTries = 200;
// Keys with their own terms take much room, so these fill several pages.
constexpr std::size_t kTieredKeys = 260;
constexpr std::size_t kCrowdKeys = 400;
// So many keys make a shard's table divide itself, at about the time of the backup.
constexpr std::size_t kLargeCrowdKeys = 5000;

bucket::KeyTerms terms_per_minute(std::int64_t tokens, std::int64_t burst) {
  return {.rate = {.amount = Tokens::whole(tokens), .period = base::seconds(60)},
          .burst = Tokens::whole(burst)};
}

bucket::LimitSpec saved_limit(const char* name, std::int64_t tokens_per_minute, std::int64_t burst,
                              bool per_key = true) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = per_key;
  spec.set_rate(terms_per_minute(tokens_per_minute, burst).rate);
  spec.burst = Tokens::whole(burst);
  return spec;
}

// Its first keys have their own terms, which allow less than the limit's.
bucket::LimitSpec crowd_limit(std::size_t tiered_keys) {
  bucket::LimitSpec spec = saved_limit("crowd", 60, 20'000);
  std::map<std::string, bucket::KeyTerms> sorted;
  for (std::size_t key = 0; key < tiered_keys; ++key) {
    sorted.emplace(std::to_string(key), terms_per_minute(30, 20'000));
  }
  for (const auto& [key, terms] : sorted) {
    spec.keys.push_back({.key = key, .terms = terms});
  }
  return spec;
}

std::vector<bucket::LimitSpec> saved_limits() {
  bucket::LimitSpec strict = saved_limit("strict", 60, 1000);
  strict.mode = bucket::Mode::kStrict;
  bucket::LimitSpec quota = saved_limit("quota", 1, 1);
  quota.window = bucket::Window::kDay;
  quota.set_quota(Tokens::whole(10'000));
  return {strict,
          quota,
          crowd_limit(kTieredKeys),
          saved_limit("quick", 600, 100),
          saved_limit("slow", 60, 1000),
          saved_limit("single", 60, 1000, false),
          saved_limit("spread", 1200, 2000, false)};
}

WorldConfig site_config(const SeedRun& seed_run, std::uint32_t shards, std::uint64_t key_seed) {
  const Faults faults{.loss_permille = 10,
                      .double_permille = 20,
                      .slow_permille = 5,
                      .slow_raft = false,
                      .partition_every = base::seconds(40),
                      .pause_every = base::seconds(40),
                      .disk_max = base::milliseconds(seed_run.seed % 3 == 0 ? 40 : 3)};
  WorldConfig config{
      .machines = 4,
      .founders = 3,
      .shards = shards,
      .seed = 2 * seed_run.seed + key_seed,
      .key_seed = {.value = key_seed, .one_owner = (seed_run.seed >> (2 + key_seed)) % 2 == 1},
      .bms_term = seed_run.bms_term,
      .check_every = base::seconds(2),
      .looks_every = 1024,
      .faults = seed_run.faults ? faults : Faults{},
      .bug = seed_run.bug};
  config.faults.stop_every = seed_run.stops ? base::seconds(8) : Duration{0};
  return config;
}

class BackupStory {
 public:
  explicit BackupStory(const SeedRun& seed_run)
      : seed_run_(seed_run),
        rng_(seed_run.seed),
        crowd_(seed_run.seed % 4 == 0 ? kLargeCrowdKeys : kCrowdKeys) {}

  Verdict run() {
    BackupSite old(site_config(seed_run_, crowd_ == kCrowdKeys ? 2 : 1, 0), codec_,
                   TimePoint(kSiteBootsIn),
                   [this](const BackupChecker::Request& request, const node::Decision& decision) {
                     count(request, decision);
                     checker_.decided_before(request, decision);
                   });
    add_throttles(old);
    old.run(kSiteBootsIn);
    if (!declare(old) || !back_up(old)) {
      return verdict_of(old, "the backup did not finish");
    }
    verdict_of(old, {});
    // The second cluster is up when the backup ends, so that little is refilled in between.
    const auto shards = static_cast<std::uint32_t>(1 + rng_.below(3));
    BackupSite next(site_config(seed_run_, shards, 1), codec_, old.now() - kSiteBootsIn,
                    [&](const BackupChecker::Request& request, const node::Decision& decision) {
                      count(request, decision);
                      checker_.decided_after(request, decision, next.now());
                      if (decision.admitted() || decision.refused()) {
                        undecided_.erase(request.bucket);
                      }
                    });
    add_throttles(next);
    next.run(kSiteBootsIn);
    if (!restore(next)) {
      return verdict_of(next, "the restore did not finish");
    }
    return verdict_of(next, ask_for_all(next));
  }

 private:
  using Step = node::RestoreBackup::Step;
  struct Demand {
    Bucket bucket;
    std::int64_t cost = 1;
  };

  // ---- limits and clients ----

  void add_throttles(BackupSite& site) {
    for (const bucket::LimitSpec& spec :
         {saved_limit("quick-throttle", 600, 100), saved_limit("slow-throttle", 60, 1000)}) {
      checker_.declare(spec);
      site.throttle(spec.name, {.key = {},
                                .max_burst = spec.burst.floor() - 1,
                                .count = spec.declared.amount.floor(),
                                .period_s = 60});
    }
  }

  bool declare(BackupSite& site) {
    const std::vector<bucket::LimitSpec> limits = saved_limits();
    for (const bucket::LimitSpec& spec : limits) {
      checker_.declare(spec);
    }
    bool done = insist(site, node::PutLimits{.limits = limits});
    for (const auto& [key, terms] :
         {std::pair{"blocked", terms_per_minute(0, 0)}, {"small", terms_per_minute(30, 200)}}) {
      checker_.set_terms({.limit = "slow", .key = key}, terms);
      const node::Override own{.limit = "slow", .rule = {.terms = terms}, .key = key};
      done = done && insist(site, node::PutOverride{.override_ = own});
    }
    return done;
  }

  static bool insist(BackupSite& site, const node::AdminRequest& request) {
    for (int tries = 0; tries < kOperatorTries && site.holds(); ++tries) {
      if (std::holds_alternative<node::Done>(site.call(request))) {
        return true;
      }
    }
    return false;
  }

  void start_busy_keys(BackupSite& site) {
    site.repeat(kBusyKeysEvery, [this, &site] {
      for (const Demand& demand : busy_) {
        site.ask(demand.bucket, Tokens::whole(demand.cost));
      }
      return true;
    });
  }

  // Each key of the crowd asks once. Some are soon full again and are swept, some spend from the
  // allowance, and most wait for the log. The last tenth comes during the backup.
  void start_crowd(BackupSite& site) {
    const std::size_t at_once = crowd_ / 100;
    site.repeat(kLoadBeforeBackup / 90, [this, &site, at_once] {
      for (std::size_t i = 0; i < at_once; ++i, ++crowd_asked_) {
        const std::int64_t small = crowd_asked_ % 16 == 0 ? 1 : 90;
        site.ask({.limit = "crowd", .key = std::to_string(crowd_asked_)},
                 Tokens::whole(crowd_asked_ % 4 == 0 ? small : 3000));
      }
      return crowd_asked_ < crowd_;
    });
  }

  void count(const BackupChecker::Request& request, const node::Decision& decision) {
    ++verdict_.totals.answers;
    verdict_.totals.offered += request.cost;
    verdict_.totals.admissions += decision.admitted() ? 1 : 0;
    verdict_.totals.admitted += decision.admitted() ? request.cost : Tokens{};
  }

  // ---- the operator ----

  // With these odds a leader crashes. Half as often, enough time passes for leaders to rotate.
  void disturb(BackupSite& site, std::uint64_t one_in) {
    if (seed_run_.faults && rng_.chance(1, one_in)) {
      site.world().crash_leader(
          node::ShardId(static_cast<std::uint32_t>(rng_.below(site.shards()))));
    } else if (rng_.chance(1, 2 * one_in)) {
      site.run(seed_run_.bms_term / 2);
    }
  }

  // After a failure it asks another node for the same page.
  bool back_up(BackupSite& site) {
    start_crowd(site);
    start_busy_keys(site);
    site.run(kLoadBeforeBackup);
    // If its leader crashes now, nothing tells the next one of this limit (B7).
    site.ask({.limit = "quick-throttle", .key = "once"}, Tokens::whole(90));
    site.run(base::milliseconds(20));
    checker_.backup_begins(site.now());
    // Odd seeds read the pages at once, while spends are still unlogged.
    const bool disturbed = seed_run_.seed % 2 == 0;
    if (disturbed) {
      disturb(site, 2);
    }
    std::string cursor;
    bool tiered = true;
    for (int tries = 0; tries < kOperatorTries && site.holds(); ++tries) {
      const auto reply = site.call(node::ReadBackup{.cursor = cursor, .wall_ms = site.wall_ms()});
      const auto* page = std::get_if<node::EncodedPage>(&reply);
      if (page == nullptr) {
        continue;
      }
      const auto read = codec_.decode_page(page->bytes);
      if (!read) {
        return false;
      }
      pages_.push_back(page->bytes);
      cursor = read->next;
      if (cursor.empty()) {
        return true;
      }
      if (disturbed && !read->keys.empty()) {
        disturb(site, 3);
        if (rng_.chance(1, 4) && std::exchange(tiered, false)) {
          insist(site, node::PutLimits{.limits = {crowd_limit(kTieredKeys / 2)}});
        }
      }
    }
    return false;
  }

  std::optional<node::Restored> send(BackupSite& site, Step step, const std::string& page) const {
    const node::AdminReply reply = site.call(node::RestoreBackup{.step = step,
                                                                 .number = number_,
                                                                 .replace = true,
                                                                 .erase = true,
                                                                 .page = page,
                                                                 .wall_ms = site.wall_ms()});
    const auto* restored = std::get_if<node::Restored>(&reply);
    return restored != nullptr ? std::optional(*restored) : std::nullopt;
  }

  // As `brigade restore` does it. Returns false at the first failure.
  bool try_restore(BackupSite& site, bool disturbed) {
    auto progress = send(site, Step::kBegin, pages_.front());
    if (!progress) {
      return false;
    }
    if (std::exchange(number_, progress->number) == 0) {
      start_busy_keys(site);
    }
    for (int round = 0; progress && !progress->pending.empty(); ++round) {
      site.run(base::milliseconds(100));
      progress = round < kOperatorTries ? send(site, Step::kClear, pages_.front()) : std::nullopt;
    }
    if (!progress) {
      return false;
    }
    checker_.cleared(site.now());
    for (const std::string& page : pages_) {
      if (disturbed) {
        disturb(site, pages_.size());
      }
      const bool interrupted = disturbed && rng_.chance(1, 2 * pages_.size());
      if (interrupted || !send(site, Step::kLoad, page)) {
        return false;
      }
    }
    // Nodes hear of the limits before they hear of the seed.
    site.run(base::milliseconds(500));
    checker_.finishing();
    // A node that knows the old seed asks while the shards adopt the new one.
    site.repeat(base::milliseconds(2), [&site, left = 20]() mutable {
      site.ask({.limit = "slow", .key = "blocked"}, Tokens::whole(1));
      return --left > 0;
    });
    return send(site, Step::kFinish, pages_.front()).has_value();
  }

  bool restore(BackupSite& site) {
    for (int tries = 0; tries < kOperatorTries && site.holds(); ++tries) {
      if (try_restore(site, tries < 2)) {
        return true;
      }
    }
    return false;
  }

  // Asks for every bucket, and sends late copies of the restore's steps. Names a bucket that is
  // never decided.
  std::string ask_for_all(BackupSite& site) {
    site.world().end_faults();
    for (std::size_t key = 0; key < crowd_; ++key) {
      undecided_.insert({.limit = "crowd", .key = std::to_string(key)});
    }
    undecided_.insert({.limit = "quick-throttle", .key = "once"});
    for (const Demand& demand : busy_) {
      if (demand.bucket.key != "blocked") {
        undecided_.insert(demand.bucket);
      }
    }
    for (int round = 0; round < 40 && !undecided_.empty() && site.holds(); ++round) {
      std::size_t asked = 0;
      for (const Bucket& bucket : std::set(undecided_)) {
        site.ask(bucket, Tokens::whole(1));
        if (++asked % 50 == 0) {
          site.run(base::milliseconds(5));
        }
      }
      site.run(base::milliseconds(500));
    }
    site.run(base::seconds(1));
    for (const std::string& page : pages_) {
      send(site, Step::kLoad, page);
    }
    site.run(base::seconds(2));
    return undecided_.empty() ? "" : undecided_.begin()->limit + " is not decided after a restore";
  }

  // Adds what the site's world has counted.
  Verdict verdict_of(BackupSite& site, std::string stalled) {
    const Totals& counted = site.world().totals();
    verdict_.totals.events += counted.events;
    verdict_.totals.elections += counted.elections;
    verdict_.totals.hash ^= counted.hash;
    if (verdict_.broken.empty()) {
      verdict_.broken = site.holds() ? checker_.broken() : site.world().broken();
    }
    verdict_.held = verdict_.broken.empty();
    verdict_.stalled = verdict_.held ? std::move(stalled) : "";
    return verdict_;
  }

  // These ask all the time, in both clusters.
  const std::vector<Demand> busy_{{{"quick", "a"}, 5},    {{"slow", "a"}, 20},
                                  {{"slow", "light"}, 1}, {{"slow", "blocked"}, 1},
                                  {{"slow", "small"}, 5}, {{"strict", "a"}, 20},
                                  {{"quota", "a"}, 10},   {{"single", ""}, 20},
                                  {{"spread", ""}, 50},   {{"slow-throttle", "a"}, 20}};
  const wire::StoreCodec codec_{};
  SeedRun seed_run_;
  Prng rng_;
  std::size_t crowd_;
  std::size_t crowd_asked_ = 0;
  BackupChecker checker_;
  std::vector<std::string> pages_;
  std::uint64_t number_ = 0;  // of the latest restore
  std::set<Bucket> undecided_;
  Verdict verdict_;
};

}  // namespace

Verdict try_backup(const SeedRun& seed_run) {
  return BackupStory(seed_run).run();
}

}  // namespace brigade::sim
