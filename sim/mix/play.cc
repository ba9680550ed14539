#include "sim/mix/play.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "sim/cluster/machine.h"
#include "sim/mix/census.h"
#include "sim/mix/changes.h"
#include "sim/mix/clients.h"
#include "sim/mix/inquiries.h"
#include "sim/mix/mishaps.h"
#include "sim/mix/servers.h"
#include "sim/mix/upkeep.h"

namespace brigade::sim::mix {
namespace {

constexpr double kTick = 0.05;
constexpr int kTicksPerClockReading = 20;
constexpr int kTicksPerSample = 5;
constexpr double kLongest = 300;  // seconds that a story may run beyond its last step
// Of one kind. An entry has up to 1,024 spends, and sweeps about twice as many keys.
constexpr std::size_t kRecordsPerTurn = 3200;

constexpr double kCreditReturns = 6;  // seconds after its key's last request

class Play {
 public:
  Play(const Story& story, const RunOptions& options)
      : story_(story), stage_(story.front().fields, options) {}

  Outcome run() {
    stage_.world.listen([this](const node::Actions& actions) { hear(actions); });
    tick();
    for (const Step& step : story_) {
      stage_.after(static_cast<double>(step.at_ms) / 1000 - stage_.conditions.now,
                   [this, &step] { perform(step); });
    }
    const double last = static_cast<double>(story_.back().at_ms) / 1000;
    run_until_idle(last);
    audit();
    run_until_idle(stage_.conditions.now);
    run_until_slots_end();
    // Last, since a wrong answer says more about the cause.
    stage_.fail("W <= b must hold", excess_);
    stage_.outcome.wrong = stage_.world.broken();
    stage_.outcome.ended = stage_.conditions.now;
    stage_.outcome.events = stage_.world.totals().events;
    stage_.outcome.hash = stage_.world.totals().hash;
    return stage_.outcome;
  }

 private:
  void run_until_idle(double from) {
    const auto busy = [&] {
      return stage_.conditions.now <= from || stage_.conditions.troubled() || operating_ ||
             !clients_.idle() || !console_.idle() || holds_advances();
    };
    while (busy() && stage_.world.run(stage_.world.now() + base::milliseconds(100))) {
      stage_.fail("all faults have ended",
                  stage_.conditions.now > from + kLongest ? "the cluster does not recover" : "");
    }
  }

  // Every slot ends by itself. After a crash, that may take a second `hold`.
  void run_until_slots_end() {
    double hold = 0;
    for (const Step& step : story_) {
      hold = std::max(hold, step.fields.has("in_flight") ? step.fields.seconds("hold", 30'000) : 0);
    }
    const double deadline = stage_.conditions.now + 2 * hold + model::kSlotsEndLate;
    while (has_slots_in_use() && stage_.world.run(stage_.world.now() + base::milliseconds(100))) {
      stage_.fail("every hold is over",
                  stage_.conditions.now > deadline ? "slots are in use or waited for" : "");
    }
  }

  [[nodiscard]] bool has_slots_in_use() const {
    node::SlotsStatus sum;
    for (std::size_t i = 0; i < stage_.world.machines(); ++i) {
      if (const Machine& machine = stage_.world.machine(i); machine.node) {
        for (const node::SlotsStatus& one :
             machine.node->slots(machine.clock(stage_.world.now()))) {
          sum.add(one);
        }
      }
    }
    return sum.in_use + sum.waiting > 0;
  }

  [[nodiscard]] bool counts_waiting_calls() {
    bool counts = false;
    for (std::size_t i = 0; i < stage_.world.machines(); ++i) {
      stage_.world.at_node(i, [&](node::Node& node, Instant now) {
        counts = counts || std::ranges::any_of(node.buckets(now), [](const auto& bucket) {
                   return bucket.waits.waiting > 0;
                 });
      });
    }
    return counts;
  }

  [[nodiscard]] bool holds_advances() const {
    return std::ranges::any_of(stage_.keys,
                               [](const auto& one) { return one.second.may_have_advances(); });
  }

  void tick() {
    if (ticks_++ % kTicksPerClockReading == 0) {
      mishaps_.show_wall_clocks();
    }
    if (ticks_ % kTicksPerSample == 0) {
      servers_.sample();
    }
    if (std::ranges::any_of(stage_.hosts(),
                            [&](std::size_t one) { return stage_.life_of(one) != 0; })) {
      stage_.host_ran_at = stage_.conditions.now;
    }
    mishaps_.watch_leaders();
    clients_.look_after_calls();
    console_.look_after_calls();
    stage_.each_key("", [](const Bucket&, model::Key& key) { key.update(); });
    if (excess_.empty() && stage_.conditions.now > stage_.clock_step_until) {
      excess_ = find_excess(stage_);
    }
    upkeep_.follow_backup();
    stage_.after(kTick, [this] { tick(); });
  }

  void hear(const node::Actions& actions) {
    stage_.read_clocks();
    mishaps_.watch_leaders();
    check_work(actions);
    clients_.hear(actions);
    console_.hear(actions);
  }

  // No turn may rewrite a whole table. After a fault, a replica may have many entries to apply.
  void check_work(const node::Actions& actions) {
    if (stage_.conditions.now < stage_.crowd_at + kCreditReturns) {
      return;  // a change lists the credit of up to 32,768 keys
    }
    for (const node::GroupWrite& write : actions.writes) {
      if (stage_.conditions.troubled() || stage_.lists_keys) {
        continue;
      }
      node::StoredPairs changed;
      for (const node::RecordWrite& record : write.records) {
        if (!record.key.starts_with(node::RecordPages::kTag)) {
          changed.emplace_back(record.key, std::string_view());
        } else if (record.value && record.key.ends_with(node::RecordPages::kChanges)) {
          node::RecordPages::unpack(*record.value, changed);
        }
      }
      std::map<char, std::size_t> by_kind;
      for (const auto& [key, value] : changed) {
        if (++by_kind[key.front()] > kRecordsPerTurn) {
          stage_.fail("a replica had its turn",
                      "it wrote " + std::to_string(changed.size()) + " records");
          return;
        }
      }
    }
  }

  void perform(const Step& step) {
    stage_.tell("> " + to_text(step));
    if (step.verb == "ask") {
      clients_.ask(step.fields);
    } else if (step.verb == "crowd") {
      clients_.crowd(step.fields);
    } else if (step.verb == "server") {
      servers_.begin_trouble(step.fields);
    } else if (step.verb == "explain") {
      inquiries_.explain(step.fields);
    } else if (step.verb == "usage") {
      inquiries_.usage(step.fields);
    } else if (step.verb == "lists") {
      inquiries_.lists(step.fields);
    } else if (step.verb != "cluster" && !mishaps_.perform(step)) {
      waiting_.push_back(&step);
      operate();
    }
  }

  // There is one operator, who begins a step only when the last one has ended.
  void operate() {
    if (operating_ || waiting_.empty()) {
      return;
    }
    const Step& step = *waiting_.front();
    waiting_.pop_front();
    operating_ = true;
    stage_.tell("the operator begins " + step.verb);
    const auto done = [this] {
      stage_.after(0, [this] {
        operating_ = false;
        operate();
      });
    };
    if (!changes_.perform(step, done) && !upkeep_.perform(step, done)) {
      stage_.fail("the story says " + step.verb, "there is no such verb");
    }
  }

  void audit() {
    stage_.fail("every call has ended", counts_waiting_calls() ? "a node still counts one" : "");
    stage_.tell("> the audit");
    inquiries_.notices(0, true);
    for (const auto& [name, limit] : stage_.limits) {
      Fields step;
      step.set("limit", name);
      inquiries_.usage(step);
      step.set("peek", "");
      for (const std::string_view key : kKeys) {
        step.set("key", std::string(key));
        if (key.empty() != limit.has("per")) {
          clients_.ask(step);
        }
      }
    }
  }

  const Story& story_;
  Stage stage_;
  Console console_{stage_};
  Servers servers_{stage_, story_.front().fields};
  Clients clients_{stage_, servers_};
  Inquiries inquiries_{stage_, console_};
  Changes changes_{stage_, console_};
  Upkeep upkeep_{stage_, console_};
  Mishaps mishaps_{stage_};
  std::deque<const Step*> waiting_;  // for the operator
  std::string excess_;               // the first
  bool operating_ = false;
  int ticks_ = 0;
};

}  // namespace

Outcome play(const Story& story, const RunOptions& options) {
  return Play(story, options).run();
}

}  // namespace brigade::sim::mix
