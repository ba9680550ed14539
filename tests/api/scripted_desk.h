// A service that answers what the test says and remembers what it was asked.
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/outcome_text.h"

namespace brigade::api {

class ScriptedService : public DecisionService, public AdminService {
 public:
  struct Asked {
    std::string limit;
    std::string key;
    std::string priority;
    std::string id;
    node::Tokens cost;
    node::Duration wait{0};
    bool reserve = false;
    bool charge = false;
    bool peek = false;
    std::string slot_name;
    std::uint64_t user = 0;
    bool remote = false;
    decltype(node::AcquireRequest::arrival) arrival;
    Protocol protocol = Protocol::kRedis;
  };
  struct Waiting {
    DecisionReceiver* receiver = nullptr;
    std::uint64_t token = 0;
  };

  std::optional<node::Decision> next;                              // nullopt: park
  std::optional<node::SettleReply> settled = node::SettleReply{};  // nullopt: park
  node::AdminReply reply = node::Done{};
  bool answer_admin = true;
  bool is_ready = true;

  std::vector<Asked> asked;
  std::vector<Waiting> parked;
  std::vector<DecisionReceiver*> abandoned;
  std::vector<std::pair<node::ReservationId, std::optional<node::Tokens>>> settles;
  std::vector<std::string> ends;  // of each: "limit|key|slot name|outcome"
  std::vector<node::AdminRequest> admins;
  std::vector<std::string> changed_by;         // of each
  std::vector<std::string> refused;            // clients, "address: why"
  std::vector<std::string> unanswered_checks;  // likewise, proxies
  std::string adapting;                        // the limit that takes reports
  std::vector<node::Completion> reported;
  std::set<std::string> per_key;
  std::optional<KeyRoute> key_route;
  std::vector<ClusterNode> cluster;  // empty: it has no slots
  bool drained = false;
  std::vector<std::function<void(node::AdminReply&&)>> unanswered;
  std::vector<Denial> denials;
  const access::AccessControl* users = nullptr;  // before sessions begin

  std::optional<node::Decision> acquire(Protocol protocol, const node::AcquireRequest& request,
                                        DecisionReceiver& receiver, std::uint64_t token) override {
    note(protocol, request);
    return decide(receiver, token);
  }
  std::optional<node::Decision> acquire_all(Protocol protocol,
                                            std::span<const node::AcquireRequest> requests,
                                            DecisionReceiver& receiver,
                                            std::uint64_t token) override {
    for (const node::AcquireRequest& request : requests) {
      note(protocol, request);
    }
    return decide(receiver, token);
  }
  std::optional<node::Decision> throttle(Protocol, const node::ThrottleRequest&,
                                         DecisionReceiver& receiver, std::uint64_t token) override {
    return decide(receiver, token);
  }
  std::optional<node::Decision> pause(const node::PauseRequest& request, DecisionReceiver& receiver,
                                      std::uint64_t token) override {
    note(Protocol::kRedis, {.limit = request.limit, .key = request.key, .wait = request.lasts});
    return decide(receiver, token);
  }
  std::optional<node::SettleReply> settle(const node::SettleRequest& request,
                                          DecisionReceiver& receiver,
                                          std::uint64_t token) override {
    settles.emplace_back(request.id, request.actual);
    ends.push_back(std::string(request.limit) + "|" + std::string(request.key) + "|" +
                   std::string(request.slot_name) + "|" +
                   std::string(kOutcomeWords.at(static_cast<std::size_t>(request.outcome))));
    if (!settled) {
      parked.push_back({.receiver = &receiver, .token = token});
    }
    return settled;
  }
  bool report(std::string_view limit, std::span<const node::Completion> ended) override {
    if (limit == adapting) {
      reported.insert(reported.end(), ended.begin(), ended.end());
    }
    return limit == adapting;
  }
  void abandon(DecisionReceiver& receiver) override {
    abandoned.push_back(&receiver);
    std::erase_if(parked, [&](const Waiting& one) { return one.receiver == &receiver; });
  }
  bool hold(std::span<const node::AcquireRequest>, DecisionReceiver& receiver,
            std::uint64_t token) override {
    parked.push_back({.receiver = &receiver, .token = token});
    return true;
  }
  void cancel(DecisionReceiver& receiver, std::uint64_t token) override {
    std::erase_if(parked, [&](const Waiting& one) {
      return one.receiver == &receiver && one.token == token;
    });
  }
  void admin(node::AdminRequest request, const std::string& who,
             std::function<void(node::AdminReply&&)> answer) override {
    admins.push_back(std::move(request));
    changed_by.push_back(who);
    if (answer_admin) {
      answer(node::AdminReply(reply));
    } else {
      unanswered.push_back(std::move(answer));
    }
  }
  const access::AccessControl* access_control() const override { return users; }
  void denied(Protocol, Denial reason) override { denials.push_back(reason); }
  void refused_client(Protocol, std::string_view address, std::string_view why) override {
    refused.push_back(std::string(address) + ": " + std::string(why));
  }
  std::optional<KeyRoute> route(std::string_view) const override { return key_route; }
  bool is_redis_cluster() const override { return !cluster.empty(); }
  std::vector<ClusterNode> cluster_nodes() const override { return cluster; }
  bool cannot_decide() const override { return drained; }
  bool is_per_key(const std::string& limit) const override { return per_key.contains(limit); }
  void undecided(std::string_view address, std::string_view why) override {
    unanswered_checks.push_back(std::string(address) + ": " + std::string(why));
  }
  bool ready() const override { return is_ready; }
  std::string not_ready_because() const override { return is_ready ? "" : "shard 3 has no leader"; }
  std::string metrics() const override { return "brigade_up 1\n"; }

 private:
  void note(Protocol protocol, const node::AcquireRequest& request) {
    asked.push_back({.limit = std::string(request.limit),
                     .key = std::string(request.key),
                     .priority = std::string(request.priority),
                     .id = std::string(request.id),
                     .cost = request.cost,
                     .wait = request.wait,
                     .reserve = request.reserve,
                     .charge = request.charge,
                     .peek = request.peek,
                     .slot_name = std::string(request.slot_name),
                     .user = request.user,
                     .remote = request.remote,
                     .arrival = request.arrival,
                     .protocol = protocol});
  }
  std::optional<node::Decision> decide(DecisionReceiver& receiver, std::uint64_t token) {
    if (!next) {
      parked.push_back({.receiver = &receiver, .token = token});
    }
    return next;
  }
};

}  // namespace brigade::api
