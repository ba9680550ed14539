// Clients of limits with slots in a World: they acquire and settle at any machine, and tell the
// SlotChecker what they hold.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/cluster/checkers/slot_checker.h"
#include "sim/cluster/world.h"

namespace brigade::sim {

class SlotClients {
 public:
  struct Part {
    std::string limit;
    std::string key = {};
    std::string priority = {};
    Tokens cost = Tokens::whole(1);
  };
  struct Ask {
    std::size_t machine = 0;
    std::vector<Part> parts;  // all or nothing; each must have an owner
    Duration wait{0};
    std::string name = {};  // as a proxy gives it
    std::uint64_t user = 0;
    bool peek = false;
  };
  struct Settling {
    std::size_t machine = 0;
    bool by_name = false;
    std::optional<std::uint64_t> user = {};  // another one than the request's
    std::optional<Tokens> actual = {};
    bucket::Outcome outcome = bucket::Outcome::kOk;
  };
  using Answered = std::function<void(node::Ticket)>;

  // The world must not run after this is destroyed.
  explicit SlotClients(World& world);
  SlotClients(const SlotClients&) = delete;
  SlotClients& operator=(const SlotClients&) = delete;
  ~SlotClients() = default;

  // A machine that is down or paused never answers.
  node::Ticket ask(Ask ask, Answered answered = {});
  // The client goes away, unless it has its answer.
  void abandon(node::Ticket request);
  // Settles each part of the request. Returns false if the machine is down or paused.
  bool settle(node::Ticket request, const Settling& how);

  [[nodiscard]] const std::optional<node::Decision>& decision(node::Ticket request) const {
    return requests_.at(request).decision;
  }
  // The answer to its latest settlement.
  [[nodiscard]] const std::optional<node::SettleReply>& reply(node::Ticket request) const {
    return requests_.at(request).reply;
  }
  // The sum of what the living machines report.
  [[nodiscard]] node::SlotsStatus status(const std::string& limit);

 private:
  struct Request {
    Ask ask;
    Answered answered;
    TimePoint at;
    std::vector<SlotChecker::Pool> pools = {};  // by part
    std::optional<node::Decision> decision = {};
    std::optional<node::SettleReply> reply = {};
  };

  void hear(const node::Actions& actions);
  void decided(node::Ticket ticket, const node::Decision& decision);
  void settle_part(node::Ticket request, std::size_t part, const Settling& how, node::Node& node,
                   Instant now);

  World& world_;
  std::map<node::Ticket, Request> requests_;
  std::map<node::Ticket, node::Ticket> settlements_;  // their requests
};

}  // namespace brigade::sim
