// The clients of a story. They carry out its `ask` and `crowd` steps, and show every answer to the
// model.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

// A decision, as a client of any protocol sees it.
model::Told told_of(const node::Decision& decision);

class Clients {
 public:
  // `stage` must outlive this.
  explicit Clients(Stage& stage) : stage_(stage) {}

  void ask(const Fields& step);
  // Many keys that the model does not follow ask once each.
  void crowd(const Fields& step);
  void hear(const node::Actions& actions);
  // Gives up the calls whose node has ended, or that have run out of patience.
  void look_after_calls();
  [[nodiscard]] bool idle() const { return calls_.empty() && settlements_.empty() && due_ == 0; }

 private:
  struct Part {
    Bucket bucket;
    model::RequestId request = 0;
  };
  struct Call {
    Fields step;
    std::vector<Part> parts = {};
    model::Ask ask = {};
    std::string id = {};
    std::size_t machine = 0;
    std::uint64_t life = 0;
    double sent = 0;
    int tries = 0;
    bool overlaps_restore = false;
    bool alone = false;  // nothing was under way for its key when it began
    // It has waited as told, and nothing has happened to its key since it was refused.
    bool owed = false;
    std::uint64_t disturbances = 0;
  };
  struct Settlement {
    Part part;
    node::SettleRequest request;
    std::int64_t machine = 0;
    double sent = 0;
  };

  void begin(Call call);
  void send(Call call);
  [[nodiscard]] std::optional<node::Decision> send_to(node::Node& node, const Call& call,
                                                      node::Ticket ticket, Instant now);
  void decided(const Call& call, const node::Decision& decision);
  void undecided(const Call& call);
  void judge(const Call& call, const Part& part, const model::Told& told);
  void follow_up(const Call& call, const node::Decision& decision);
  void renew(Settlement renewal);
  void settle(Settlement settlement);
  void send(Settlement settlement);
  void settled(const Settlement& settlement, const std::optional<node::SettleReply>& reply);
  void later(double seconds, std::function<void()> act);

  Stage& stage_;
  std::map<node::Ticket, Call> calls_;
  std::map<node::Ticket, Settlement> settlements_;
  model::RequestId next_request_ = 1;
  std::uint64_t crowd_keys_ = 0;
  std::size_t due_ = 0;  // things that later() has put off
};

}  // namespace brigade::sim::mix
