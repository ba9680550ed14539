#include "app/admin_gateway.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

#include <asio/post.hpp>
#include <spdlog/spdlog.h>

#include "api/limit_changes.h"
#include "api/one_layer.h"
#include "net/handshake.h"
#include "node/shard/replica.h"

namespace brigade::app {
namespace {

// Each may hold a status or a file of thousands of limits.
constexpr std::size_t kBackgroundJobsMax = 32;

}  // namespace

AdminGateway::AdminGateway(host::Clock& clock, Calls calls, bool is_guest)
    : clock_(clock), calls_(std::move(calls)), is_guest_(is_guest) {}

void AdminGateway::serve(node::Node& node, ProcessFacts facts) {
  node_ = &node;
  facts_ = std::move(facts);
  copier_.emplace(*this, node.limits());
  skipped_.emplace(node.limits());
}

std::int64_t AdminGateway::wall_ms() const {
  if (node_ == nullptr) {
    return host::Clock::wall_ms();
  }
  // A clock that has just been set counts at once if the node is alone.
  const base::Instant now = clock_.now();
  const std::int64_t own_ms = host::Clock::wall_ms();
  if (node_->notice_jump(own_ms, now)) {
    calls_.touch();
  }
  return node_->agreed_time().known() ? node_->agreed_time().ms_at(now) : own_ms;
}

std::optional<std::string> AdminGateway::refusal_of_guest() const {
  if (!is_guest_) {
    return std::nullopt;
  }
  std::string refusal = "this node is a guest, which only decides: ask a storage node";
  if (node_ != nullptr) {
    for (const auto& [id, peer] : node_->peers()) {
      if (peer.state == "alive" && !peer.guest && !peer.addresses.http.empty()) {
        return refusal + ", such as " + peer.name + " at " + peer.addresses.http;
      }
    }
  }
  return refusal;
}

// First the guests need their own file. Only then does a new cluster key stay away from them.
void AdminGateway::add_key_troubles(node::StatusView& view) const {
  if (view.cluster_version < node::kGuestKeysVersion) {
    return;
  }
  for (node::MemberView& member : view.members) {
    member.needs_guest_key = member.info.live && member.info.has_cluster_key;
  }
  const bool is_next = std::ranges::none_of(view.members, &node::MemberView::needs_guest_key);
  for (node::MemberView& member : view.members) {
    member.needs_new_key =
        is_next && member.info.id == view.node.id && calls_.accepts_exposed_key();
  }
}

void AdminGateway::admin(node::AdminRequest request, const std::string& who,
                         std::function<void(node::AdminReply&&)> answer) {
  if (const auto* put = std::get_if<node::PutLimits>(&request);
      put != nullptr && node_ != nullptr) {
    answer = after_declaring(*put, who, std::move(answer));
  }
  const auto replaced = api::overrides_replaced_by(request);
  if (node_ == nullptr || !replaced) {
    submit_audited(std::move(request), {}, who, std::move(answer));
    return;
  }
  submit(*replaced, [this, request = std::move(request), who,
                     answer = std::move(answer)](const node::AdminReply& reply) mutable {
    const auto* listed = std::get_if<std::vector<node::Override>>(&reply);
    const std::vector<node::Override> before =
        listed != nullptr ? *listed : std::vector<node::Override>();
    if (auto* const put = std::get_if<node::PutOverride>(&request)) {
      if (auto refusal = api::name_layer(put->override_, before)) {
        answer(*std::move(refusal));
        return;
      }
    }
    const auto* const clear = std::get_if<node::DeleteOverride>(&request);
    if (clear != nullptr && !clear->key.empty() && clear->layer == node::KeyLayer::kNone) {
      api::clear_overrides(*this, *clear, before, who, answer);
    } else {
      submit_audited(std::move(request), before, who, answer);
    }
  });
}

AdminGateway::AdminDone AdminGateway::after_declaring(const node::PutLimits& request,
                                                      const std::string& who, AdminDone done) {
  if (request.skips_refused) {
    skipped_->forget(request);
  }
  return
      [this, who, copy = copier_->after(request, who, std::move(done))](node::AdminReply&& reply) {
        if (const auto* result = std::get_if<node::Done>(&reply)) {
          skipped_->add(result->changed, who);
        }
        copy(std::move(reply));
      };
}

void AdminGateway::submit_audited(node::AdminRequest request,
                                  const std::vector<node::Override>& before, const std::string& who,
                                  AdminDone done) {
  auto of_request = api::override_events(request, before);
  // The event of an override or a top-up is made again, with the effect that its reply has.
  const bool has_effect =
      api::overrides_replaced_by(request) || std::holds_alternative<node::AddCredit>(request);
  auto kept = has_effect ? std::optional(request) : std::nullopt;
  auto unlisted = api::unlisted_changes(request);
  submit(std::move(request), [this, of_request = std::move(of_request),
                              unlisted = std::move(unlisted), kept = std::move(kept), before, who,
                              done = std::move(done)](node::AdminReply&& reply) {
    const auto intended =
        kept ? api::override_events(*kept, before, std::get_if<node::Done>(&reply)) : of_request;
    if (auto events = api::audit_events(intended, reply); !events.empty()) {
      record(std::move(events), who);
      for (const std::string& line : unlisted) {
        spdlog::info("import by {}: {}", who, line);
      }
    }
    done(std::move(reply));
  });
}

bool AdminGateway::in_background(const std::function<void()>& work,
                                 const std::function<void()>& then) {
  if (background_jobs_ >= kBackgroundJobsMax) {
    return false;
  }
  if (!background_) {
    background_.emplace(1);
  }
  ++background_jobs_;
  asio::post(*background_, [this, work = work, then = then]() mutable {
    work();
    work = nullptr;  // what it holds is freed on this thread, and what `then` holds on the loop
    calls_.post([this, then = std::move(then)] {
      --background_jobs_;
      then();
    });
  });
  return true;
}

void AdminGateway::record(std::vector<node::ChangeEvent> events, const std::string& who) {
  for (node::ChangeEvent& event : events) {
    event.at_ms = wall_ms();
    event.node = node_->config().name;
    event.who = who;
    spdlog::info("{}", api::event_text(event));
  }
  node_->changed(events);
  calls_.touch();
}

void AdminGateway::report(const std::vector<node::CopyProblem>& problems) {
  for (const node::CopyProblem& problem : problems) {
    const std::string shard = "shard " + std::to_string(problem.shard.value());
    spdlog::error("{}: {}", shard, problem.what);
    record({{.limit = shard, .to = problem.what}}, "brigade");
  }
}

void AdminGateway::submit(node::AdminRequest request, AdminDone done) {
  calls_.invalidate_metrics();
  const node::Ticket ticket = next_ticket_++;
  admins_.emplace(ticket, std::move(done));
  if (node_ != nullptr) {
    node_->admin(std::move(request), ticket, clock_.now());
  } else {
    early_.push_back({.ticket = ticket,
                      .reply = node::Refusal::unavailable("not a member of a cluster yet: " +
                                                          calls_.not_ready_because())});
  }
  calls_.touch();
}

void AdminGateway::deliver_early() {
  auto answers = std::exchange(early_, {});
  deliver(answers);
}

void AdminGateway::deliver(std::vector<node::AdminAnswer>& answers) {
  for (node::AdminAnswer& answer : answers) {
    auto found = admins_.extract(answer.ticket);
    if (!found) {
      continue;
    }
    if (auto* status = std::get_if<node::StatusView>(&answer.reply)) {
      node::StatusView& view = *status;
      view.version = facts_.version;
      for (node::MemberView& member : view.members) {
        if (member.info.id == view.node.id) {
          member.info.program = facts_.version;
        }
      }
      add_key_troubles(view);
      view.cluster_id = facts_.cluster;
      view.cluster_name = facts_.cluster_name;
      view.clock_wait = node_->clock_wait();
      // The members that it refuses would otherwise look as if they were down.
      if (std::string why = calls_.not_ready_because(); net::needs_full_restart(why)) {
        view.clock_wait = std::move(why);
      }
      view.skipped = skipped_->listed();
      history_.saw(view, wall_ms());
    }
    found.mapped()(std::move(answer.reply));
  }
}

void AdminGateway::follow_adaptive_limits() {
  const base::Instant now = clock_.now();
  std::vector<node::AdaptStatus> statuses;
  for (const auto& [shard, replica] : node_->replicas()) {
    std::ranges::move(replica->adapting(now), std::back_inserter(statuses));
  }
  if (auto events = adapt_events_.follow(statuses, now.slow); !events.empty()) {
    record(std::move(events), "brigade");
  }
  if (node_->has_ceilings()) {
    ceiling_warnings_.follow(node_->buckets(now), now.slow);
  }
}

void AdminGateway::follow_cluster() {
  follow_adaptive_limits();
  copier_->follow();
  const std::int64_t wall_ms = this->wall_ms();
  const node::NodeConfig& self = node_->config();
  history_.saw({.id = self.id, .name = self.name, .state = "alive", .addresses = {}, .home = {}},
               node_->peers(), wall_ms);
  if (!is_guest_ && history_.wants_status(wall_ms)) {
    submit(node::GetStatus{}, [](const node::AdminReply&) {});
  }
}

}  // namespace brigade::app
