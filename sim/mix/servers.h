// The server beside each node of a story: its load, and the outcomes that its clients report.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

class Servers {
 public:
  // `stage` must outlive this. `reports`: clients report how their requests end.
  Servers(Stage& stage, const Fields& cluster)
      : stage_(stage), reports_(cluster.has("outcomes")), has_gates_(cluster.has("gates")) {}

  // The step `server`. It replaces the trouble that this server has.
  void begin_trouble(const Fields& step);
  // Call it four times a second.
  void sample();
  // What a middleware on this machine tells of a request of this `ask` step.
  [[nodiscard]] node::Arrival arrival(std::size_t machine, const Fields& ask);
  // A limit has admitted a request of this `ask` step.
  void serve(std::size_t machine, const std::string& limit, const Fields& ask,
             const node::Decision& decision);
  // The seconds since its node was last shown a high load, a wait, or a late outcome.
  [[nodiscard]] double healthy_for(std::size_t machine) const;

 private:
  struct Server {
    Fields trouble;
    double trouble_ends = -model::kEndless;
    double healthy_from = -model::kEndless;
  };
  struct Report {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    std::string limit;
    node::Completion ended;
  };

  // Without fields while it has none.
  [[nodiscard]] Fields trouble_of(std::size_t machine);
  void look_ill(std::size_t machine, double seconds);
  // Whether its node may refuse requests for it.
  [[nodiscard]] bool is_illness(const Fields& trouble) const;
  void send(const Report& report);

  Stage& stage_;
  bool reports_;
  bool has_gates_;
  std::map<std::size_t, Server> servers_;  // by machine
};

}  // namespace brigade::sim::mix
