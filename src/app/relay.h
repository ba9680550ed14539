// Has peers decide the requests of proxies while this node drains, and decides those that peers
// send here (protocol 6.31).
//
// Threads: single-threaded (the loop's).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "api/decision_service.h"
#include "node/types/actions.h"
#include "node/types/relayed.h"

namespace brigade::app {

class Relay final : private api::DecisionReceiver {
 public:
  // Longer than a peer waits for a key's owner.
  static constexpr base::Duration kPatience = base::milliseconds(2500);
  static constexpr std::size_t kTriesMax = 3;
  static constexpr std::size_t kPassedMax = 16'384;

  // Returns false only if the message cannot arrive.
  using Send = std::function<bool(base::NodeId, const node::RelayMessage&)>;

  // `boot` is random, so that a reply to an earlier process matches no request of this one.
  Relay(api::DecisionService& service, Send send, std::uint64_t boot)
      : service_(service), send_(std::move(send)), next_number_(boot / 2) {}

  static node::RelayRequest request_of(std::span<const node::AcquireRequest> requests,
                                       bool several);
  static node::RelayRequest request_of(const node::ThrottleRequest& request);

  // Tries `peers` from the last to the first. Returns false if it reaches none. Otherwise
  // collect() yields one Answer with this ticket, which never has Verdict::kDraining.
  bool pass_on(node::RelayRequest request, std::vector<base::NodeId> peers, node::Ticket ticket,
               base::TimePoint now);
  void received(base::NodeId from, const node::RelayMessage& message);
  void collect(std::vector<node::Answer>& answers, base::TimePoint now);
  [[nodiscard]] base::TimePoint next_deadline() const {
    return passed_.empty() ? base::kNever : passed_.begin()->second.deadline;
  }

 private:
  struct Passed {
    node::RelayRequest request;
    std::vector<base::NodeId> peers;  // the last one has it
    node::Ticket ticket = 0;
    base::TimePoint deadline;
    std::size_t tries = 0;
  };

  bool send(Passed& passed);
  void on(base::NodeId from, const node::RelayReply& reply);
  void on(base::NodeId from, const node::RelayRequest& request);
  std::optional<node::Decision> decide(const node::RelayRequest& request, std::uint64_t token);
  void decided(std::uint64_t token, const node::Decision& decision) override;
  void settled(std::uint64_t /*token*/, const node::SettleReply& /*reply*/) override {}

  api::DecisionService& service_;
  Send send_;
  std::uint64_t next_number_;
  std::map<std::uint64_t, Passed> passed_;  // by number, and so by deadline
  std::vector<node::Answer> answers_;
  // By token: who asked, and its number.
  std::map<std::uint64_t, std::pair<base::NodeId, std::uint64_t>> deciding_;
};

}  // namespace brigade::app
