#include "app/runtime.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <iterator>
#include <utility>

#include <asio/post.hpp>
#include <spdlog/spdlog.h>

#include "app/cluster/peer_metrics.h"
#include "app/node_metrics.h"
#include "app/process_metrics.h"
#include "app/watch_flag.h"
#include "base/beat.h"
#include "base/hex.h"
#include "base/printable.h"
#include "node/shard/replica.h"

namespace brigade::app {
namespace {

// For saying goodbye, after the drain.
constexpr base::Duration kLeavePatience = base::milliseconds(2500);
// Before those two, for moving the replicas: all three fit into the 30 s that Kubernetes gives a
// pod.
constexpr base::Duration kVacatePatience = base::seconds(20);
// How often a node measures its load and publishes its digest.
constexpr base::Duration kPublishEvery = base::seconds(1);
// How often it measures its server for ceilings.
constexpr base::Duration kServerSampleEvery = base::milliseconds(250);

// Longer than net::MeshLimits::silence: by then nobody takes this node's last process for alive.
constexpr base::Duration kDuplicateFor = base::seconds(4);
constexpr base::Duration kDuplicateLoggedEvery = base::seconds(60);
constexpr base::Duration kJustFounded = base::seconds(60);

double in_ms(base::Duration duration) {
  return std::chrono::duration<double, std::milli>(duration).count();
}

host::LoadSampler::Roots load_roots(const NodeOptions& options) {
  const auto bits = parse_bandwidth(options.bandwidth);
  return {.bandwidth_bps = bits ? *bits : 0};
}

adapt::ServiceLoad server_of(const host::LoadReading& reading) {
  const host::ServiceLoad& load = reading.server;
  return {.cpu = load.cpu, .memory = load.memory, .network = load.network, .stalls = load.stalls};
}

void warn_of_losses(const node::Node& node) {
  const node::Lifecycle& lifecycle = node.lifecycle();
  const char* const remedy =
      node.config().guest ? "" : ": keep its data directory, and start it again";
  if (const std::string loss = lifecycle.stop_would_lose(); !loss.empty()) {
    spdlog::error("this node gives up waiting, and its stop costs {}{}", loss, remedy);
  } else if (const std::size_t shards = lifecycle.shards_left_short();
             shards > 0 && !node.removed()) {
    spdlog::error("{} shards have no quorum without this node, and its votes cannot move{}", shards,
                  remedy);
  }
}

}  // namespace

Runtime::Runtime(NodeOptions options)
    : options_(std::move(options)),
      load_(load_roots(options_)),
      keys_file_(io_, options_.keys, options_.guest),
      gateway_(clock_, {.touch = [this] { touch(); },
                        .schedule_turn = [this](base::Instant now) { schedule_turn(now); },
                        .sampled = [this] { return sampled(); },
                        .not_caught_up_because = [this] { return catch_up_->waits_for(); },
                        .send =
                            [this](base::NodeId to, const node::RelayMessage& message) {
                              return peers_->send(to, message);
                            }}),
      admin_(clock_,
             {.touch = [this] { touch(); },
              .invalidate_metrics = [this] { gateway_.invalidate_metrics(); },
              .not_ready_because = [this] { return gateway_.not_ready_because(); },
              .key_holders =
                  [this] {
                    return membership_ ? membership_->key_holders(keys_file_.coming_key())
                                       : std::vector<api::KeyHolder>();
                  },
              .accepts_exposed_key =
                  [this] { return has_any(keys_file_.keys(), facts_.exposed_keys); },
              .post = [this](std::function<void()> work) { asio::post(io_, std::move(work)); }},
             options_.guest),
      signals_(io_) {}

Runtime::~Runtime() {
  closed_ = true;
  watcher_.reset();
  client_listeners_.close();
  // No client hears of another slot, so the next process can answer for this one's (protocol 9.5).
  if (const auto held = node_ ? node_->held_slots(clock_.now()) : facts_.held_slots;
      held && storage_) {
    storage_->submit({.identity = stopped(*held)}, [] {});
  }
  membership_.reset();
  seed_finder_.reset();
  bootstrap_.reset();
  storage_.reset();
  peers_.reset();
  // Handlers of what was closed end while everything they may touch is still there.
  std::error_code ignored;
  signals_.cancel(ignored);
  timer_.reset();
  io_.restart();
  io_.poll();
}

int Runtime::run() {
  if (auto status = open(); !status) {
    std::fprintf(stderr, "brigade node: %s\n", base::escaped_lines(status.error().message).c_str());
    return exit_code_;
  }
  watch_signals();
  watch_services();
  touch();
  io_.run();
  return exit_code_;
}

void Runtime::watch_services() {
  if (options_.watch.empty()) {
    return;
  }
  watcher_ = std::make_unique<ServiceWatcher>(
      io_, *read_watched(options_.watch),
      [this](const std::string& service, const node::WatchSample& sample) {
        if (node_ && !closed_) {
          node_->watched(service, sample, clock_.now());
          touch();
        }
      });
}

// ---- stop ----

void Runtime::watch_signals() {
  if (!stopping_) {
    signals_.add(SIGTERM);
    signals_.add(SIGINT);
    signals_.add(SIGHUP);
  }
  signals_.async_wait([this](std::error_code error, int signal) {
    if (error) {
      return;
    }
    if (signal == SIGHUP) {
      read_files_again();
      watch_signals();
      return;
    }
    if (stopping_ || !node_) {
      stop(0);
      return;
    }
    grace_ends_ == base::kNever ? prepare_stop() : begin_stop();
    watch_signals();
  });
}

void Runtime::prepare_stop() {
  const base::Duration grace = announced_ ? options_.grace : base::Duration::zero();
  const bool vacates = options_.on_stop == OnStop::kLeave && !options_.guest && !node_->leaving() &&
                       node_->may_be_relieved();
  if (!vacates && grace == base::Duration::zero()) {
    begin_stop();
    return;
  }
  const base::TimePoint now = clock_.now().slow;
  if (grace > base::Duration::zero()) {
    spdlog::info("stopping in {} s: decisions go on, /readyz says no",
                 std::chrono::duration_cast<std::chrono::seconds>(grace).count());
  }
  if (vacates) {
    spdlog::info("leaving the cluster: replicas move to other members, decisions go on");
    node_->vacate();
    vacate_ends_ = now + std::max(grace, kVacatePatience);
    publish_at_ = base::TimePoint{};
  }
  gateway_.explain("stopping soon: decisions go on until then");
  explain_at_ = base::kNever;
  grace_ends_ = now + grace;
  touch();
}

void Runtime::follow_stop(base::TimePoint now) {
  if (stopping_) {
    return;
  }
  const bool vacating = vacate_ends_ != base::kNever;
  if (vacating && !ends_for_good_ && node_->replicas().empty()) {
    // Durable before the drain, which has the cluster remove this id: a start with it would fail.
    ends_for_good_ = true;
    storage_->submit({.identity = left_to_rejoin()}, [this] {
      spdlog::info("left the cluster: the next start in {} joins as a new node", options_.data);
      vacate_ends_ = base::kNever;
      touch();
    });
  }
  const bool in_vain = vacating && !ends_for_good_ && !node_->may_be_relieved();
  if (now >= (vacating && !in_vain ? vacate_ends_ : grace_ends_)) {
    begin_stop();
  }
}

void Runtime::read_files_again() {
  const bool watches = keys_file_.file() != nullptr || users_ != nullptr ||
                       (certificate_ != nullptr && certificate_->files() != nullptr);
  spdlog::info("SIGHUP: {}; SIGTERM stops this node",
               watches ? "reading the files of --keys, --users and --tls-cert again"
                       : "this node has no files to read again");
  keys_file_.read_again();
  if (users_) {
    users_->read_again();
  }
  if (certificate_) {
    certificate_->read_again();
  }
}

void Runtime::begin_stop() {
  stopping_ = true;
  grace_ends_ = base::kNever;
  const base::Instant now = clock_.now();
  may_prolong_stop_ = vacate_ends_ == base::kNever;  // or it has waited already
  if (std::exchange(vacate_ends_, base::kNever) != base::kNever && !ends_for_good_) {
    spdlog::warn(
        "stopping without leaving: {}; the replicas of {} shards stay in {}",
        node_->may_be_relieved() ? "the move is not finished" : "no other member can take over",
        node_->replicas().size(), options_.data);
    node_->stop_vacating(now);
  }
  spdlog::info("stopping: handing rights back");
  client_listeners_.stop_accepting();
  node_->drain();
  stop_deadline_ = now.slow + node::Lifecycle::kStopPatience;
  publish_at_ = base::TimePoint{};  // nodes that stop together must hear of each other
  touch();
}

void Runtime::tell_drain() {
  const Drain drain = !node_->draining() ? Drain::kNo
                      : node_->drained() ? Drain::kDone
                                         : Drain::kUnderWay;
  if (drain == std::exchange(drain_told_, drain)) {
    return;
  }
  publish_at_ = base::TimePoint{};  // the others shall know before somebody looks
  if (node_->leaving()) {
    return;
  }
  if (drain == Drain::kNo) {
    spdlog::info("drain ended: this node is back in service");
  } else if (drain == Drain::kDone) {
    spdlog::info("drained: until `brigade drain --undo` or a restart this node admits nothing");
  } else {
    spdlog::info("draining as asked: handing rights back, moving leaderships");
  }
}

void Runtime::heed_cluster() {
  if (!node_ || stopping_) {
    return;
  }
  tell_drain();
  if (node_->removed()) {
    stop_at_once("this node (" + options_.name + ") was removed from the cluster for good; " +
                 (options_.guest
                      ? "start it again"
                      : "its data in " + options_.data +
                            " is left as it is: start it with an empty --data directory") +
                 " to join anew");
  } else if (node_->left()) {
    end_for_good();
  }
}

void Runtime::end_for_good() {
  if (std::exchange(ends_for_good_, true)) {
    return;
  }
  storage::CommitBatch turn;
  turn.identity = left_for_good();
  storage_->submit(std::move(turn), [this] {
    spdlog::info("left the cluster for good: nothing of it is stored here any more");
    if (!stopping_) {
      begin_stop();
    }
  });
}

// The next process of a guest has a new id, and joins or waits.
void Runtime::stop_at_once(const std::string& reason) {
  std::fprintf(stderr, "brigade node: %s\n", base::escaped_lines(reason).c_str());
  stopping_ = true;
  exit_code_ = options_.guest ? kMayWorkLater : kCannotWork;
  stop_deadline_ = clock_.now().slow;
}

void Runtime::outdated(const std::string& reason) {
  if (options_.guest && membership_ && !stopping_) {
    node_->drain();
    stop_at_once(reason);
    touch();
  }
}

// Nothing of the old cluster may reach the new one, so the whole node is replaced (protocol 8.11).
void Runtime::follow_seeds() {
  if (membership_->knows_live_host()) {
    return;
  }
  bootstrap_->look_for_successor(facts_.initial_cluster->cluster, [this](base::ClusterId cluster) {
    start_anew("no host is left, and the seeds now belong to cluster " + base::text(cluster));
  });
}

void Runtime::start_anew(const std::string& reason) {
  if (!stopping_ && !closed_ && !node_->leaving()) {
    spdlog::warn("{}; this guest starts anew", reason);
    stop(kStartAnew);
  }
}

bool Runtime::may_stop(base::TimePoint now) {
  if (!stopping_) {
    return false;
  }
  const bool done = (ends_for_good_ ? node_->left() : node_->drained()) && !gateway_.owes_proxy();
  if (!leaving_ && may_prolong_stop_) {
    stop_deadline_ = std::max(stop_deadline_, node_->lifecycle().gives_up_at());
  }
  if (!leaving_ && (done || now >= stop_deadline_)) {
    warn_of_losses(*node_);
    leaving_ = true;
    stop_deadline_ = now + kLeavePatience;
    membership_->leave();
  }
  // It may have been handed a shard meanwhile.
  return leaving_ && ((done && membership_->left()) || now >= stop_deadline_);
}

void Runtime::stop(int exit_code) {
  exit_code_ = exit_code;
  io_.stop();
}

// ---- inbox ----

void Runtime::received(const gossip::BootstrapMessage& message) {
  if (bootstrap_) {
    bootstrap_->received(message);
  }
}

void Runtime::received(gossip::DatagramReceived datagram) {
  if (membership_) {
    membership_->received(std::move(datagram));
  }
}

void Runtime::reached(base::NodeId peer) {
  if (membership_) {
    membership_->reached(peer);
  }
}

void Runtime::requested(gossip::StreamRequested request, net::Answer answer) {
  if (membership_) {
    membership_->requested(std::move(request), std::move(answer));
  } else {
    answer({});  // else it keeps others from being answered until the requester gives up
  }
}

// Nobody may end a node that is at work, or any by just saying that he is the same one. The one
// that comes second ends; if only others say so, it gives them time to notice that its own last
// process is dead.
void Runtime::duplicate_id(const std::string& problem, net::DuplicateEvidence evidence) {
  const base::TimePoint now = clock_.now().slow;
  if (announced_ || evidence == net::DuplicateEvidence::kClaimed) {
    if (now >= duplicate_logged_at_) {
      duplicate_logged_at_ = now + kDuplicateLoggedEvery;
      spdlog::error("{}", problem);
    }
    return;
  }
  if (!duplicate_since_) {
    duplicate_since_ = now;
    spdlog::warn("{}", problem);
  }
  if (evidence == net::DuplicateEvidence::kMet || now - *duplicate_since_ >= kDuplicateFor) {
    fail(problem);
  }
}

// A sole seed that has lost its disk founds a second cluster, and its former peers soon call. A
// cluster that has got limits, or was started twice, is left alone. So is one that has served a
// request, unless the caller has proved with a key that it is no stranger.
void Runtime::called_by_other_cluster(const std::string& address) {
  const base::TimePoint now = clock_.now().slow;
  const auto is_guest = [](const auto& peer) { return peer.second.guest; };
  if (!node_ || options_.guest || !std::ranges::all_of(node_->peers(), is_guest) ||
      facts_.initial_cluster->founders.size() > 1) {
    return;
  }
  if (mistaken_until_ == base::kNever) {
    if (facts_.starts > 1 || now - started_ > kJustFounded ||
        node_->limits().size() > own_limits_ ||
        (node_->decided() > 0 && peers_->keys().accepts_plain())) {
      return;
    }
    const std::string reason =
        "this node has founded a cluster of its own, but a member of another one calls it: to join "
        "that one, start this node with an empty --data directory and a living node in --seed, "
        "such as " +
        address;
    spdlog::error("{}", reason);
    gateway_.doubt(reason);
  }
  mistaken_until_ = now + kJustFounded;
}

// ---- measurements ----

void Runtime::publish(base::Instant now) {
  if (now.slow < publish_at_) {
    return;
  }
  publish_at_ = base::beat_within(now.slow, kPublishEvery);
  // Before any other work: the node carries this reading forward from `now`.
  const std::int64_t wall_ms = host::Clock::wall_ms();
  const host::LoadReading load = load_.sample(now.slow);
  if (!server_load_) {
    node_->sampled(server_of(load), now);
  }
  const api::DecisionMetrics::RequestTime time = gateway_.take_p99();
  gateway_.follow_limits();
  admin_.follow_cluster();
  if (announced_) {
    catch_up_->follow();
    startup_limits_->follow();
  }
  if (dead_members_) {
    dead_members_->follow(now.slow);
  }
  if (options_.guest) {
    follow_seeds();
  }
  membership_->check_connections();
  unwatched_.follow(*node_, now);
  zone_age_.follow(now.slow, wall_ms);
  node::LoadReport report{.cpu = load.cpu,
                          .memory_bytes = load.memory_bytes,
                          .memory_limit_bytes = load.memory_limit_bytes,
                          .net_in_bps = load.net_in_bps,
                          .net_out_bps = load.net_out_bps,
                          .request_ms_p99 = in_ms(time.all),
                          .redis_ms_p99 = in_ms(time.redis),
                          .http_ms_p99 = in_ms(time.http),
                          .queue_ms = in_ms(std::exchange(waited_, base::Duration::zero())),
                          .sync_ms = in_ms(storage_->take_sync_time()),
                          .overloaded = client_listeners_.intake().take_overloaded(),
                          .server = server_of(load),
                          .users = users_ ? users_->hash() : 0};
  gateway_.report_failures(report, node_->decided());
  node_->loaded(report, now);
  if (facts_.members_expected != node_->members_expected()) {
    remember_members();
  }
  // After loaded(), so that a jump of all clocks is agreed before it can show as an offset.
  node_->wall_clock(wall_ms, now);
  load_warnings_.follow(node_->load(), now.slow);
  breaker_warnings_.follow(*node_, now.slow);
  if (now.slow >= mistaken_until_) {
    mistaken_until_ = base::kNever;
    gateway_.doubt({});
  }
  node::NodeDigest digest = node_->digest(now);
  digest.takes_hash_slots = gateway_.is_redis_cluster() && gateway_.ready();
  membership_->publish(digest);
}

void Runtime::sample_server(base::Instant now) {
  if (!node_->needs_samples(now)) {
    server_load_.reset();
    sample_at_ = base::kNever;
  } else if (!server_load_) {
    server_load_.emplace(load_roots(options_)).sample(now.slow);  // the first has no differences
    sample_at_ = now.slow + kServerSampleEvery;
  } else if (now.slow >= sample_at_) {
    node_->sampled(server_of(server_load_->sample(now.slow)), now);
    sample_at_ = now.slow + kServerSampleEvery;
  }
}

std::vector<api::SampledFamily> Runtime::sampled() {
  const base::Instant now = clock_.now();
  const bool ready = gateway_.ready();
  std::vector<api::SampledFamily> all{{.name = "brigade_ready",
                                       .help = "1 when /readyz says 200.",
                                       .counter = false,
                                       .samples = {{.labels = {}, .value = ready ? 1.0 : 0.0}}}};
  const auto add = [&all](std::vector<api::SampledFamily> more) {
    std::move(more.begin(), more.end(), std::back_inserter(all));
  };
  all.push_back({.name = "brigade_guest",
                 .help = "1 on a guest, which stores no shard.",
                 .counter = false,
                 .samples = {{.labels = {}, .value = options_.guest ? 1.0 : 0.0}}});
  add(sample_process(options_.guest ? std::string() : options_.data));
  if (node_) {
    add(sample(*node_, now));
  }
  if (membership_) {
    add(sample(*membership_));
  }
  add(sample(*peers_));
  const std::array<std::pair<const char*, const WatchedFiles*>, 3> files{
      {{"keys", keys_file_.file()},
       {"users", users_ ? &users_->file() : nullptr},
       {"tls", certificate_ ? certificate_->files() : nullptr}}};
  add(sample(files));
  add(sample(client_listeners_));
  add(sample(certificate_.get()));
  return all;
}

}  // namespace brigade::app
