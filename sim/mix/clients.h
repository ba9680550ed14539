// The clients of a story. They carry out its `ask` and `crowd` steps, and show every answer to the
// model.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/mix/reports.h"
#include "sim/mix/servers.h"
#include "sim/mix/stage.h"

namespace brigade::sim::mix {

// A decision, as a client of any protocol sees it.
model::Told told_of(const node::Decision& decision);

class Clients {
 public:
  // Both must outlive this.
  Clients(Stage& stage, Servers& servers) : stage_(stage), servers_(servers) {}

  void ask(const Fields& step);
  // Many keys that the model does not follow ask once each.
  void crowd(const Fields& step);
  void hear(const node::Actions& actions);
  // Gives up the calls whose node has ended, or that have run out of patience.
  void look_after_calls();
  [[nodiscard]] bool idle() const {
    return calls_.empty() && held_.empty() && settlements_.empty() && due_ == 0 && reports_.idle();
  }

 private:
  struct Part {
    Bucket bucket;
    model::RequestId request = 0;
    model::Ask ask = {};
    bool is_quota = false;
    bool refuses_late = false;  // its quota refuses the request after its report (V5, 15.8)
    bool has_id = false;
  };
  struct Call {
    Fields step;
    std::vector<Part> parts = {};
    model::Ask ask = {};
    std::string id = {};    // of its first limit, which is strict
    std::string name = {};  // of this attempt
    // By which its first part is settled. A repeat is given one too, which must do as well.
    std::shared_ptr<node::ReservationId> reservation = {};
    double begun = 0;
    std::size_t machine = 0;
    std::uint64_t life = 0;
    double sent = 0;
    int tries = 0;
    bool at_once = true;    // its node has not put the answer off
    bool is_check = false;  // of a proxy, so its quotas keep its call
    bool is_late = false;   // it is sent after its report was answered
    bool may_be_joint = false;
    bool overlaps_restore = false;
    bool lacked_memory = false;  // as in model::Told
    bool alone = false;          // nothing was under way for its key when it began
    // It has waited as told, and nothing has happened to its key since it was refused.
    bool owed = false;
    std::uint64_t disturbances = 0;
    std::uint64_t line = 0;  // of a batch at one node; 0: it has no tag
    double held_since = 0;
    bool is_released = false;
    bool was_held = false;  // a node has counted it
  };
  struct Settlement {
    Part part;
    node::SettleRequest request;
    std::int64_t machine = 0;
    double sent = 0;
    int tries = 0;
    std::optional<Call> anew = {};  // with the same id, after a full refund
    // With a name, a slot is settled as a proxy does it, by limit, key and name.
    std::string slot_name = {};
    std::string key = {};
    bool twice = false;
  };

  void begin(Call call);
  void plan_parts(Call& call);
  void send(Call call);
  // The node has put its answer off. Without leader and peers, it must soon stop that (protocol
  // O4).
  void judge_delay(const Call& call);
  // Notes which of the calls that may wait at its node can find no room, now that it has come.
  void weigh_waiters(Call& newcomer);
  // They point into the call.
  [[nodiscard]] std::vector<node::AcquireRequest> requests_of(const Call& call);
  [[nodiscard]] std::optional<node::Decision> send_to(node::Node& node, const Call& call,
                                                      node::Ticket ticket, Instant now);
  void decided(const Call& call, node::Ticket ticket, const node::Decision& decision);
  // Nobody waits for the answer any more.
  void stop_waiting(node::Ticket ticket, bool hangs_up);
  void withdraw(const Call& call, node::Ticket ticket, const node::Decision& decision);
  // `uncharged`: it certainly took nothing.
  void undecided(const Call& call, bool uncharged = false);
  // Sends the request of a call that has been reported.
  void send_late(const Call& reported);
  void judge_late(const Call& call, node::Ticket ticket, const node::Decision& decision);
  // Tells the model which parts must be refunded. The others may stay spent.
  void call_off(const Call& call, bool (*goes_back)(const Part&));
  void plan_settlement(const Call& call, const Part& part,
                       const std::shared_ptr<node::ReservationId>& id);
  void repeat(const Call& call, const node::Decision& decision);
  // What the answer says of one of the call's limits.
  [[nodiscard]] model::Told told_of_part(const Call& call, std::size_t index,
                                         const node::Decision& decision) const;
  void judge(const Call& call, const Part& part, const model::Told& told);
  void follow_up(const Call& call, const node::Decision& decision);
  // Sends a settlement that must free no slot and cost nothing. Nobody reads its reply.
  void settle_in_vain(const node::ReservationId& id, std::int64_t machine);
  // `so_far`: 0 if it tells no cost.
  void renew(Settlement renewal, Tokens so_far);
  void settle(Settlement settlement);
  void send(Settlement settlement);
  void settled(const Settlement& settlement, const std::optional<node::SettleReply>& reply);
  [[nodiscard]] bool line_has_room(std::uint64_t line) const;
  void tell_held(node::Ticket ticket);
  void cancel_held(std::size_t machine, std::uint64_t life, node::Ticket ticket);
  void release(node::Ticket ticket, bool may_wait);
  void refused_while_held(node::Ticket ticket, const node::Decision& decision);
  // Sends those whose turn or last try has come, and tells another node of those that lost theirs.
  void look_after_held_calls();
  void later(double seconds, std::function<void()> act);

  Stage& stage_;
  Servers& servers_;
  Reports reports_{stage_};
  std::map<node::Ticket, Call> calls_;
  std::map<node::Ticket, Call> held_;
  std::map<node::Ticket, Settlement> settlements_;
  model::RequestId next_request_ = 1;
  std::uint64_t crowd_keys_ = 0;
  std::uint64_t lines_ = 0;
  std::size_t due_ = 0;  // things that later() has put off
};

}  // namespace brigade::sim::mix
