// How a node comes up: from its data directory to a member that accepts clients.
#include <algorithm>
#include <cstdio>
#include <utility>

#include <spdlog/spdlog.h>

#include "api/config/input_file.h"
#include "api/config/limits_file.h"
#include "api/config/number_warnings.h"
#include "api/http/key_warnings.h"
#include "app/cluster/data_directory.h"
#include "app/exposure.h"
#include "app/runtime.h"
#include "base/hex.h"
#include "base/printable.h"
#include "host/entropy.h"
#include "host/file_limit.h"
#include "net/handshake.h"
#include "node/owner/memory_budget.h"
#include "node/shard/replica.h"
#include "node/types/replica_id.h"
#include "storage/error_hints.h"
#include "storage/replica_batch.h"
#include "wire/publish_codec.h"

namespace brigade::app {
namespace {

// When and how often a node that is not ready says what it waits for: once it has heard of those
// that it asked.
constexpr base::Duration kExplainAfter = base::milliseconds(2500);
constexpr base::Duration kExplainEvery = base::seconds(5);

// A seed that is down delays a guest by so much. One that joins the wrong cluster stores nothing.
constexpr base::Duration kGuestSurvey = base::milliseconds(500);

constexpr std::size_t kFilesWanted = 65'536;

// "A, B": of a long list only the beginning.
std::string listed(const std::vector<std::string>& texts) {
  constexpr std::size_t kMost = 8;
  std::string all;
  for (std::size_t i = 0; i < std::min(texts.size(), kMost); ++i) {
    all += (i == 0 ? "" : ", ") + texts[i];
  }
  return texts.size() <= kMost ? all : all + " and others";
}

// Returns whether any is news.
bool learn_names(MemberNames& names, const std::map<base::NodeId, node::MemberInfo>& peers) {
  bool news = false;
  for (const auto& [id, peer] : peers) {
    news = (peer.live && !peer.guest && learn_name(names, peer.name, id)) || news;
  }
  return news;
}

// A directory of an earlier release has only the founders' names.
std::map<std::string, base::NodeId> former_members(const gossip::InitialCluster& initial_cluster,
                                                   const MemberNames& names) {
  std::map<std::string, base::NodeId> all(names.begin(), names.end());
  for (const gossip::Founder& founder : initial_cluster.founders) {
    all.try_emplace(founder.name, founder.id);
  }
  return all;
}

// The cluster was founded with something else. No reason not to start: a node that is missing would
// be worse than a flag without effect.
void compare_setting(const char* flag, std::optional<std::uint32_t> wished, std::uint32_t real) {
  if (wished && *wished != real) {
    spdlog::warn(
        "{0} {1} has no effect: the cluster was founded with {0} {2}, which cannot be changed; "
        "leave the flag out, or found a new cluster in empty directories",
        flag, *wished, real);
  }
}

// A restart can bring a lower bound than the keys were stored under, as on a smaller machine.
// Requires: the node is ready, so its replicas have applied their logs.
void warn_of_little_memory(const node::Node& node) {
  constexpr std::size_t kWarnPercent = 80;
  node::MemoryUse use;
  for (const auto& [shard, replica] : node.replicas()) {
    use.add(replica->store());
  }
  const std::size_t for_keys = node.config().memory_max / 2;
  if (for_keys > 0 && use.bytes * 100 / for_keys >= kWarnPercent) {
    spdlog::warn(
        "stored keys take {} % of their half of --memory-max, which is {} MiB: raise it, or new "
        "keys will be refused",
        use.bytes * 100 / for_keys, node.config().memory_max >> 20U);
  }
}

ClusterSettings wished_settings(const NodeOptions& options) {
  ClusterSettings settings{.one_owner = true};
  settings.shards = options.shards.value_or(settings.shards);
  settings.replicas = options.replicas.value_or(settings.replicas);
  return settings;
}

}  // namespace

base::Status Runtime::read_limits() {
  if (options_.limits.empty()) {
    return base::ok();
  }
  const auto text = api::read_input_file(options_.limits, api::kLimitsFileMaxMib);
  if (!text) {
    return base::Error{"--limits " + text.error().message};
  }
  auto limits = api::read_limits(*text, options_.limits);
  if (!limits) {
    return limits.error();
  }
  for (const std::string& warning : api::number_warnings(*text, options_.limits)) {
    spdlog::warn("--limits {}", warning);
  }
  limits_ = std::move(limits).value();
  if (options_.apply_limits) {
    limits_text_ = *text;
  }
  for (const std::string& warning : api::key_warnings(limits_, nullptr)) {
    spdlog::warn("--limits: {}", warning);
  }
  return base::ok();
}

base::Status Runtime::read_users() {
  if (options_.users.empty()) {
    return base::ok();
  }
  users_ = std::make_unique<WatchedUsers>(io_, options_.users,
                                          [this] { client_listeners_.renew_callers(); });
  if (auto status = users_->open(); !status) {
    return status;
  }
  gateway_.protect(users_->control());
  return base::ok();
}

base::Status Runtime::read_certificate() {
  if (!options_.tls.enabled()) {
    return base::ok();
  }
  certificate_ = std::make_unique<ClientCertificate>(io_, options_);
  return certificate_->open(keys_file_.keys());
}

void Runtime::declare_limits() {
  auto earlier = std::exchange(facts_.limits_file, std::nullopt);
  const bool remembers = options_.apply_limits && earlier != limits_text_;
  const auto remember = [this, remembers] {
    if (remembers && storage_) {
      storage_->submit({.identity = applied_limits(std::move(limits_text_))}, [] {});
    }
  };
  startup_limits_.emplace(admin_, std::exchange(limits_, {}), remembers ? earlier : std::nullopt,
                          remember);
  startup_limits_->follow();
}

base::Status Runtime::open_peers() {
  const auto wanted = net::parse_host_port(options_.peer);
  if (!wanted) {
    return wanted.error();
  }
  auto sockets = net::bind_peer_sockets(io_, *wanted);
  if (!sockets) {
    return sockets.error();
  }
  const auto advertised = net::advertised_address(sockets->bound, options_.advertise);
  if (!advertised) {
    return advertised.error();
  }
  advertised_ = advertised->text();
  net::MeshOptions mesh{.self = {.newest = known_version(),
                                 .node = facts_.id,
                                 .boot = boot_,
                                 .name = options_.name,
                                 .advertised = advertised_,
                                 .guest = options_.guest},
                        .seed = host::draw_seed(),
                        .keys = std::make_shared<net::PeerKeys>(keys_file_.keys(), options_.guest)};
  mesh.limits.inbounds = connections_max_.peers;
  if (facts_.initial_cluster) {
    mesh.self.cluster = facts_.initial_cluster->cluster;
  }
  peers_ = std::make_unique<Peers>(io_, std::move(sockets).value(), mesh, *this);
  keys_file_.watch([this](const secure::KeyRing& changed) { use_keys(changed); });
  return base::ok();
}

void Runtime::start_storage(std::unique_ptr<storage::Disk> disk) {
  const auto failed = [this](const base::Error& error) {
    spdlog::critical("{}", error.message);
    stop(kMayWorkLater);
  };
  // Otherwise the others would take seconds to miss this node.
  const auto hung = [this] {
    if (membership_) {
      membership_->leave();
    }
  };
  storage_ = std::make_unique<StorageThread>(io_, std::move(disk), failed, hung);
}

base::Status Runtime::open() {
  // What is wrong with the files of --keys, --limits, --users, --tls-cert and --data stays wrong.
  exit_code_ = kCannotWork;
  connections_max_ = share_files(host::raise_file_limit(kFilesWanted), options_);
  if (auto status = keys_file_.open(); !status) {
    return status;
  }
  if (auto status = check_exposure(options_, keys_file_.keys()); !status) {
    return status;
  }
  if (auto status = read_limits(); !status) {
    return status;
  }
  if (auto status = read_users(); !status) {
    return status;
  }
  if (auto status = read_certificate(); !status) {
    return status;
  }
  auto directory = open_data_directory(options_);
  if (!directory) {
    exit_code_ = storage::may_pass(directory.error()) ? kMayWorkLater : kCannotWork;
    return directory.error();
  }
  facts_ = std::move(directory->facts);
  slots_ = std::move(directory->slots);
  boot_ = host::draw_boot();
  if (options_.name.empty()) {
    options_.name = "node-" + base::text(facts_.id).substr(0, 6);
  }
  timer_ = std::make_unique<net::DeadlineTimer>(io_, [this] { turn(); });
  start_storage(std::move(directory->disk));
  // An address that belongs to another process, or is not there yet, may be free or there later.
  exit_code_ = kMayWorkLater;
  if (auto status = open_peers(); !status) {
    return status;
  }
  if (options_.redis_cluster) {
    gateway_.offer_hash_slots(client_listeners_.redis_address());
  }
  const ClientListeners::Place place{.host = net::parse_host_port(advertised_)->host,
                                     .connections_max = connections_max_.each_client_port,
                                     .tls = certificate_ ? &certificate_->tls() : nullptr,
                                     .wall_clock = [this] { return admin_.wall_ms(); }};
  if (auto status = client_listeners_.open(io_, options_, place, gateway_, admin_); !status) {
    return status;
  }
  exit_code_ = 0;
  explain_at_ = clock_.now().slow + kExplainAfter;
  find_seeds();
  if (facts_.initial_cluster) {
    start_node(*facts_.initial_cluster, std::move(directory->contents.groups));
  }
  return base::ok();
}

void Runtime::find_seeds() {
  seeds_ = options_.seeds;
  seed_finder_ = std::make_unique<SeedFinder>(
      io_, SeedFinder::Sources{.self = advertised_, .seeds = seeds_, .seed_dns = options_.seed_dns},
      [this](std::vector<std::string> seeds) {
        seeds_ = std::move(seeds);
        if (bootstrap_) {
          bootstrap_->use_seeds(seeds_);
        } else {
          begin_bootstrap();
        }
        if (membership_) {
          join_members();
        }
        touch();
      });
}

void Runtime::begin_bootstrap() {
  gossip::BootstrapConfig config{
      .self = {.id = facts_.id, .name = options_.name, .address = advertised_},
      .cluster_name = options_.cluster,
      .seeds = seeds_,
      .expect = options_.seed_dns.empty() ? options_.expect.value_or(0) : 0,
      .seeds_min = options_.seed_dns.empty() ? 0 : options_.expect.value_or(0),
      .settings = encode(wished_settings(options_)),
      .guest = options_.guest};
  config.survey = options_.guest ? kGuestSurvey : config.survey;
  bootstrap_ = std::make_unique<BootstrapDriver>(
      BootstrapDriver::Dependencies{
          .peers = *peers_,
          .storage = *storage_,
          .clock = clock_,
          .touch = [this] { touch(); },
          .founded =
              [this](const gossip::InitialCluster& initial_cluster) {
                if (!facts_.initial_cluster) {
                  const std::size_t nodes = initial_cluster.founders.size();
                  spdlog::info("cluster {} founded with {} node{}",
                               base::text(initial_cluster.cluster), nodes, nodes == 1 ? "" : "s");
                  const auto settings = decode_settings(initial_cluster.settings.view());
                  become_member(initial_cluster,
                                settings ? first_groups(initial_cluster, *settings, facts_.id)
                                         : std::vector<storage::GroupBatch>());
                }
              },
          .joined =
              [this](const gossip::InitialCluster& initial_cluster) {
                if (!facts_.initial_cluster) {
                  spdlog::info("joining cluster {}", base::text(initial_cluster.cluster));
                  become_member(initial_cluster, {});
                }
              },
          .refused =
              [this](const std::string& problem, bool fatal) {
                if (fatal && !facts_.initial_cluster) {
                  fail(problem);
                } else {
                  spdlog::warn("{}", problem);
                }
              }},
      std::move(config), facts_.bootstrap, base::Prng(host::draw_seed()));
}

void Runtime::become_member(const gossip::InitialCluster& initial_cluster,
                            std::vector<storage::GroupBatch> groups) {
  facts_.initial_cluster = initial_cluster;
  peers_->join(initial_cluster.cluster);
  std::map<base::ShardId, storage::GroupContents> contents;
  for (const storage::GroupBatch& group : groups) {
    raft::Restored& raft = contents[group.group].raft;
    raft.hard = *group.hard;
    raft.snapshot.last = group.install->mark.last;
    raft.snapshot.conf = group.install->mark.conf;
  }
  storage::CommitBatch turn{.identity = app::became_member(initial_cluster),
                            .groups = std::move(groups)};
  storage_->submit(std::move(turn), [this, initial_cluster, contents = std::move(contents)] {
    start_node(initial_cluster, contents);
  });
}

void Runtime::start_node(const gossip::InitialCluster& initial_cluster,
                         std::map<base::ShardId, storage::GroupContents> groups) {
  const auto settings = decode_settings(initial_cluster.settings.view());
  if (!settings) {
    return fail("the cluster's settings are of another version of brigade");
  }
  compare_setting("--shards", options_.shards, settings->shards);
  compare_setting("--replicas", options_.replicas, settings->replicas);
  seed_finder_->slow_down();
  const base::Instant now = clock_.now();
  node::NodeConfig config{
      .id = facts_.id,
      .boot = boot_,
      .name = options_.name,
      .addresses = {.peer = advertised_,
                    .redis = client_listeners_.redis_address(),
                    .http = client_listeners_.http_address(),
                    .envoy = client_listeners_.envoy_address()},
      .home = {.region = options_.region, .zone = options_.zone},
      .shards = settings->shards,
      .replicas = settings->replicas,
      .replace_after = options_.replace_after,
      .newcomers_replace = !options_.has_replace_after,
      .version = known_version(),
      .bms_term = options_.bms_term,
      .start = facts_.starts,
      .key_seed = {.value = initial_cluster.cluster.low, .one_owner = settings->one_owner},
      .memory_max = memory_max(options_, host::LoadSampler().sample(now.slow).memory_limit_bytes)};
  config.former_members = former_members(initial_cluster, facts_.names);
  config.regional_throttle = options_.regional_throttle;
  config.guest = options_.guest;
  config.breaker = breaker_settings(options_);
  config.members_expected = facts_.members_expected;
  config.held_slots = std::exchange(facts_.held_slots, std::nullopt);
  node_ =
      std::make_unique<node::Node>(std::move(config), codec_, base::Prng(host::draw_seed()), now);
  for (const auto& [shard, slot] : slots_) {
    if (slot.removed) {
      node_->had_replica(shard, slot.id);
    } else {
      groups.try_emplace(shard);  // begun, and nothing came yet
    }
  }
  for (auto& [shard, group] : groups) {
    auto state = storage::replica_state(std::move(group), codec_);
    if (!state) {
      return fail("shard " + std::to_string(shard.value()) + ": " + state.error().message);
    }
    const auto slot = slots_.find(shard);
    const auto self = slot == slots_.end() ? node::replica_id(facts_.id, 0) : slot->second.id;
    node_->add_replica(node_->replica_config(shard, self), std::move(state).value(), now);
  }
  node_->wall_clock(host::Clock::wall_ms(), clock_.now());
  peers_->need_version(std::min(node_->version(), known_version()));
  own_limits_ = limits_.size();
  catch_up_.emplace(*node_, admin_);
  gateway_.serve(*node_, &admin_);
  admin_.serve(*node_, {.version = BRIGADE_VERSION,
                        .cluster = initial_cluster.cluster,
                        .cluster_name = initial_cluster.cluster_name});
  start_membership(initial_cluster);
  touch();
}

base::Result<base::Bytes> Runtime::description() const {
  node::MemberMeta meta{.redis = client_listeners_.redis_address(),
                        .http = client_listeners_.http_address(),
                        .envoy = client_listeners_.envoy_address(),
                        .region = options_.region,
                        .zone = options_.zone,
                        .version = BRIGADE_VERSION,
                        .accepts_plain = peers_->keys().accepts_plain(),
                        .cluster_version = known_version(),
                        .guest = options_.guest};
  for (const secure::Key& key : peers_->keys().keys) {
    meta.keys.push_back(key.id.value());
  }
  return wire::encode(meta);
}

void Runtime::use_keys(const secure::KeyRing& keys) {
  if (closed_) {
    return;
  }
  peers_->use_keys(keys);
  if (certificate_) {
    certificate_->use_keys(keys);
  }
  if (!membership_) {
    return;
  }
  auto meta = description();
  if (meta) {
    membership_->describe(std::move(meta).value());
  } else {
    spdlog::error("the others are not told of the new keys: {}", meta.error().message);
  }
}

void Runtime::start_membership(const gossip::InitialCluster& initial_cluster) {
  // Gossip lets a node without a cluster wait for as long as its name is taken.
  gossip::Identity self{.cluster = options_.guest ? base::ClusterId() : initial_cluster.cluster,
                        .cluster_name = initial_cluster.cluster_name,
                        .id = facts_.id,
                        .name = options_.name,
                        .address = advertised_,
                        .meta = {},
                        .incarnation = gossip::Incarnation::of_start(facts_.starts)};
  auto meta = description();
  if (!meta) {
    return fail(meta.error().message);
  }
  self.meta = std::move(meta).value();
  membership_ = std::make_unique<Membership>(
      Membership::Dependencies{.peers = *peers_,
                               .node = *node_,
                               .clock = clock_,
                               .touch = [this] { touch(); },
                               .members_changed = [this] { remember_members(); },
                               .exposed =
                                   [this](const auto& keys) {
                                     if (learn_exposed(facts_.exposed_keys, keys, peers_->keys())) {
                                       storage_->submit({.identity = exposed(facts_.exposed_keys)},
                                                        [] {});
                                     }
                                   },
                               .refused =
                                   [this](const std::string& problem) {
                                     if (announced_) {
                                       spdlog::error("{}", problem);
                                     } else {
                                       options_.guest ? start_anew(problem) : fail(problem);
                                     }
                                   }},
      std::move(self), base::Prng(host::draw_seed()));
  if (!options_.guest) {
    dead_members_.emplace(*membership_, admin_, options_.replace_after);
  }
  join_members();
}

// A restart needs no seed list, and finds members that moved since the cluster was founded.
void Runtime::join_members() {
  std::vector<std::string> seeds = seeds_;
  // Where DNS lists all nodes, other addresses are those of pods that are gone.
  if (options_.seed_dns.empty() || seeds.empty()) {
    for (const gossip::Founder& founder : facts_.initial_cluster->founders) {
      seeds.push_back(founder.address);
    }
    seeds.insert(seeds.end(), facts_.addresses.begin(), facts_.addresses.end());
  }
  std::erase(seeds, advertised_);
  membership_->join(std::move(seeds));
}

// Once it has met one of them, this node knows where all are.
void Runtime::remember_members() {
  const auto store = [&](std::vector<storage::IdentityWrite> writes) {
    storage::CommitBatch turn;
    turn.identity = std::move(writes);
    storage_->submit(std::move(turn), [] {});
  };
  std::vector<std::string> addresses = membership_->core().addresses();
  if (!addresses.empty() && addresses != facts_.addresses) {
    facts_.addresses = std::move(addresses);
    store(met(facts_.addresses));
  }
  if (learn_names(facts_.names, node_->peers())) {
    store(met(facts_.names));
  }
  if (facts_.members_expected != node_->members_expected()) {
    facts_.members_expected = node_->members_expected();
    store(expects(facts_.members_expected));
  }
}

void Runtime::fail(const std::string& problem) {
  std::fprintf(stderr, "brigade node: %s\n", base::escaped_lines(problem).c_str());
  stop(kCannotWork);
}

std::string Runtime::waiting_for(base::Instant now) const {
  if (std::string advice = peers_ ? peers_->full_restart_advice() : ""; !advice.empty()) {
    return advice;
  }
  if (!node_) {
    return bootstrap_ ? bootstrap_->waiting_for() : "looking up the names of the seeds";
  }
  const auto [joined, silent, refused] =
      membership_ ? membership_->core().join_progress() : gossip::JoinProgress();
  if (refused && refused->reason == gossip::RefusalReason::kNameTaken) {
    return "waiting to join as a guest: another member has the name " + options_.name +
           ", or a storage node its address";
  }
  const std::string reason = node_->not_ready_because(now);
  return silent.empty() ? reason : reason + "; no member answers at " + listed(silent);
}

void Runtime::announce() {
  const base::Instant now = clock_.now();
  if (announced_ || grace_ends_ != base::kNever) {
    return;
  }
  if (node_ && node_->ready(now)) {
    announced_ = true;
    gateway_.explain({});
    warn_of_little_memory(*node_);
    declare_limits();
    catch_up_->follow();
    std::fprintf(stderr, "ready name=%s peer=%s redis=%s http=%s envoy=%s\n", options_.name.c_str(),
                 advertised_.c_str(), client_listeners_.redis_address().c_str(),
                 client_listeners_.http_address().c_str(),
                 client_listeners_.envoy_address().c_str());
    return;
  }
  const std::string reason = waiting_for(now);
  gateway_.explain(reason);
  if (now.slow >= explain_at_) {
    explain_at_ = now.slow + kExplainEvery;
    spdlog::log(node_ ? spdlog::level::info : spdlog::level::warn, "{}", reason);
  }
}

}  // namespace brigade::app
