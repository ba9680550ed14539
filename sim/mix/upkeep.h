// The steps of a story in which an operator looks after the cluster: `backup`, `restore`,
// `recover`, `join`, `leave`, `replace`, `drain` and `upgrade`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "sim/mix/console.h"

namespace brigade::sim::mix {

class Upkeep {
 public:
  using Done = std::function<void()>;

  // Both must outlive this.
  Upkeep(Stage& stage, Console& console) : stage_(stage), console_(console) {}

  // Returns false if the verb is none of these. Requires: the last step has called its `done`.
  bool perform(const Step& step, const Done& done);
  // Keeps the model of the backup up to date. Call it often.
  void follow_backup();

 private:
  void back_up(const Done& done);
  void read_page(const std::string& cursor, const Done& done);
  void restore(const Fields& step, const Done& done);
  // Calls `done` when the new cluster's nodes have started.
  void found_anew(const Fields& step, const Done& done);
  void load_backup(const Done& done);
  void restore_step(std::uint64_t number, node::RestoreBackup::Step step, std::size_t page,
                    const Done& done);
  void recover(const Fields& step, const Done& done);
  void recover_shard(std::uint32_t shard, const Fields& step, int tries, const Done& done);
  void drain(std::size_t machine, double lasts, const Done& done);
  void upgrade(std::size_t machine, const Done& done);
  [[nodiscard]] bool is_replaced(std::size_t machine) const;
  // Calls `done` when `holds`. The cluster counts as troubled until then.
  void await(const char* what, const std::function<bool()>& holds, const Done& done, int looks = 0);

  Stage& stage_;
  Console& console_;
  std::vector<std::string> pages_;
  std::map<std::string, Fields, std::less<>> saved_limits_;
  bool upgraded_ = false;
};

}  // namespace brigade::sim::mix
