// Brigade as the limiter of a trial: real nodes in a simulated cluster, whose leadership moves on
// every minute.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/types/arrival.h"
#include "sim/adaptive/dice.h"
#include "sim/adaptive/limiter.h"
#include "sim/adaptive/scenario.h"
#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim::adaptive {

class ClusterLimiter final : public Limiter {
 public:
  // Returns when the cluster serves the limit. The scenario must outlive this. With ceilings,
  // each server asks the node of its own number. Requires: the limit's name is kLimit.
  ClusterLimiter(const Scenario& scenario, bucket::LimitSpec limit, std::uint64_t seed);

  [[nodiscard]] double now() const override;
  void after(double delay, std::function<void()> action) override;
  std::string run_until(double end) override;
  void ask(const Server& server, Answer answer) override;
  void ask_with(const Server& server, const node::AcquireRequest& request, Answer answer) override;
  void sampled(const Server& server, const adapt::ServiceLoad& load) override;
  void crash_leader() override;
  [[nodiscard]] std::optional<adapt::Status> status() override;
  [[nodiscard]] std::uint64_t hash() const { return world_.totals().hash; }

 private:
  struct Asked {
    std::size_t machine = 0;
    double at = 0;
    node::RequestRoute route = {};
    Answer answer;
  };
  struct Batch {
    double due = 0;
    std::vector<node::Completion> ended;
  };

  // The machine, or the next one that is up.
  [[nodiscard]] std::size_t living(std::size_t machine) const;
  void decided(const Asked& asked, const node::Decision& decision);
  void finish(std::size_t machine, const node::ReservationId& slot, node::Completion ended);
  void report_in_batch(std::size_t machine, node::Completion ended);

  const Scenario& scenario_;
  bucket::LimitSpec limit_;
  Dice dice_;
  wire::StoreCodec codec_;
  World world_;
  TimePoint start_;
  std::map<node::Ticket, Asked> undecided_;
  std::map<std::size_t, Batch> batches_;  // by machine
};

}  // namespace brigade::sim::adaptive
