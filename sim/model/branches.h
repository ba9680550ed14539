// The possibilities for one key while commands, expiries and calendar windows may or may not have
// taken effect: one Balance for each.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/model/balance.h"

namespace brigade::sim::model {

// What a command does to one key. The model has one under way at a time.
struct Command {
  std::function<void(Settings&)> edit = {};
  std::function<void(Settings&)> half_edit = {};  // what a fault may leave of it
  bool resets = false;
  bool lifts_ban = false;
  bool may_end_ban = false;
  bool may_end_slots = false;
  bool deletes = false;
  bool tops_up = false;
};
enum class Effect : std::uint8_t { kDone, kNone, kUnknown };

class Branches {
 public:
  // `conditions` must outlive this.
  Branches(const Conditions& conditions, const std::string& key);

  void begin(Command command);
  void end(Effect effect);
  // Moves on to the present. `in_flight`: the cost of the key's requests that are under way.
  void update(double in_flight);
  // Adds the possibilities of another.
  void widen(const Branches& other);

  // The command that is under way; null: none.
  [[nodiscard]] const Command* command() const { return command_ ? &*command_ : nullptr; }
  [[nodiscard]] bool is_certain() const { return all_.size() == 1 && !command_; }
  [[nodiscard]] Era latest_era() const {
    Era latest;
    for (const Branch& branch : all_) {
      latest = std::max(latest, branch.balance.era());
    }
    return latest;
  }
  template <class Visit>
  void each(const Visit& visit) {
    for (Branch& branch : all_) {
      visit(branch.balance);
    }
  }

 private:
  struct Branch {
    Balance balance;
    bool done = false;  // the command has taken effect
    bool half_done = false;
  };

  void add(const Branch& branch);
  void branch_out(double in_flight);

  const Conditions* conditions_;
  std::vector<Branch> all_;
  std::optional<Command> command_;
  double at_;
  // All nodes' wall clocks have shown this, and a leader has had the time to act on it.
  double settled_wall_ = 0;
  double settling_wall_ = 0;
  double settling_since_ = 0;
};

}  // namespace brigade::sim::model
