// The steps of a story that change limits and keys: `apply`, `delete`, `override`, `clear`,
// `calendar`, `credit`, `reset`, `unban`, `forget`, `share` and `transfer`. Each is one command,
// which the model hears of when it is sent and when its effect is known.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "sim/mix/console.h"

namespace brigade::sim::mix {

class Changes {
 public:
  // Both must outlive this.
  Changes(Stage& stage, Console& console) : stage_(stage), console_(console) {}

  // Returns false if the verb is none of these. Requires: the last step has called its `done`.
  bool perform(const Step& step, const std::function<void()>& done);

 private:
  struct Change {
    node::AdminRequest request;
    model::Command command;
    std::optional<std::string> key = {};  // the only one that it concerns
    std::function<void()> on_done = {};
  };

  std::optional<Change> apply(const Fields& step);
  Change remove(const std::string& limit);
  std::optional<Change> change_key(const Step& step);
  std::optional<Change> change_calendar(const Fields& step, const Fields& limit);
  Change import_plan(const node::Override& set, const std::function<void(model::Settings&)>& edit);
  Change forget(const std::string& limit, const std::string& key);
  Change credit(const Fields& step, const std::string& key);
  Change change_shares(const Step& step);
  void declare_throttle(const Fields& step);
  void send(const Step& step, const Change& change, const std::function<void()>& done);

  Stage& stage_;
  Console& console_;
};

}  // namespace brigade::sim::mix
