// Adds ceilings, troubled servers and remote requests to a finished story.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "sim/mix/additions.h"
#include "sim/mix/declaration.h"
#include "sim/mix/stage.h"

namespace brigade::sim::mix {
namespace {

constexpr std::int64_t kBackAfterMs = 15'000;
// What an `apply` keeps when its limit loses its rate.
constexpr std::array kWithoutRate{"limit", "node", "shadow", "priorities.low", "protect"};

class CeilingsAuthor {
 public:
  CeilingsAuthor(Story& story, Dice dice)
      : story_(story),
        dice_(std::move(dice)),
        ends_ms_(std::max<std::int64_t>(story.back().at_ms, 10'000)) {}

  void write() {
    floor_ = dice_.pick({"", "", "1", "5"});
    change_limits();
    if (limits_.empty() || dice_.chance(50)) {
      add_limit();
    }
    for (std::int64_t troubles = dice_.between(1, 4); troubles > 0; --troubles) {
      add_trouble();
    }
    for (const Step& step : more_) {
      story_.insert(std::ranges::upper_bound(story_, step.at_ms, {}, &Step::at_ms), step);
    }
    for (Step& step : story_) {
      if (step.verb == "ask" && dice_.chance(12)) {
        step.fields.set("remote", "");
      }
      if (step.verb == "ask" && story_.front().fields.has("outcomes") && dice_.chance(60)) {
        step.fields.set("route", dice_.pick({"page@ann", "search"}));
        step.fields.set("stamp", dice_.pick({0, 0, 5000, -60'000}));
      }
    }
  }

 private:
  Fields& add(std::int64_t at_ms, const char* verb) {
    return more_.emplace_back(Step{.at_ms = at_ms, .verb = verb}).fields;
  }

  // Unless the limit would be invalid.
  void give_ceilings(Fields& limit) {
    Fields with = limit;
    if (dice_.allowed.contains("only_ceilings") && dice_.chance(limit.has("per") ? 25 : 60)) {
      std::erase_if(with.all, [](const auto& field) {
        return std::ranges::count(kWithoutRate, field.first) == 0;
      });
    }
    with.set("ceilings", floor_);
    if (spec_of(with)) {
      limit = with;
      limits_.push_back(with);
    }
  }

  void change_limits() {
    bool wanted = true;
    for (Step& step : story_) {
      if (step.verb == "apply" && step.fields.text("limit") != kThrottle) {
        wanted = step.at_ms > 0 && dice_.chance(wanted ? 15 : 50) ? !wanted : wanted;
        if (wanted) {
          give_ceilings(step.fields);
        }
      }
    }
  }

  // A quota, a strict limit or one with slots meets a ceiling only in a request with another limit.
  void add_limit() {
    for (const char* feature : {"windows", "strict", "charges", "slots", "adapt"}) {
      dice_.allowed.erase(feature);
    }
    for (const char* feature : {"one_bucket", "waits", "priorities", "bans", "shadow", "tuning"}) {
      if (dice_.chance(35)) {
        dice_.allowed.emplace(feature);
      }
    }
    Fields limit = draw_limit(dice_, "c");
    for (std::int64_t at_ms = 0; at_ms < ends_ms_; at_ms += dice_.between(2000, 25'000)) {
      Fields& declared = add(at_ms, "apply") = limit;
      if (dice_.chance(75)) {
        give_ceilings(declared);
      }
      limit = dice_.chance(50) ? draw_change(dice_, limit, "ann") : limit;
    }
    for (Step& step : story_) {
      if (step.verb == "ask" && !step.fields.has("with") && dice_.chance(30)) {
        step.fields.set("with", "c");
      }
    }
  }

  // Requests come before it and during it, and when the server must be back.
  void add_trouble() {
    const std::int64_t at_ms = dice_.between(2000, ends_ms_ - 2000);
    const std::int64_t lasts_ms = dice_.pick({1000, 4000, 4000, 9000});
    const std::int64_t node = dice_.between(0, 4);
    Fields& trouble = add(at_ms, "server");
    dice_.chance(15) ? trouble.set("all", "") : trouble.set("node", node);
    trouble.set("for", lasts_ms);
    if (!story_.front().fields.has("outcomes") || dice_.chance(40)) {
      trouble.set(dice_.pick({"cpu", "memory", "memory", "network", "stalls"}), "");
    } else if (dice_.chance(60)) {
      trouble.set("queue", dice_.pick({500, 2000}));
    } else if (dice_.chance(60)) {
      trouble.set("latency", dice_.pick({300, 1500}));
    } else {
      trouble.set(dice_.pick({"fails", "hangs"}), "");
    }
    if (limits_.empty()) {
      return;
    }
    const Fields limit = dice_.any(limits_);
    const std::int64_t every_ms = dice_.pick({60, 150, 400});
    const std::int64_t until_ms = lasts_ms + dice_.pick({0, 3000});
    add_asks(at_ms - 1500, node, limit, (1500 + until_ms) / every_ms).set("every", every_ms);
    add_asks(at_ms + dice_.between(0, lasts_ms), node, limit, 8)
        .set("cost", dice_.pick({1, 5, 25}));
    if (dice_.chance(50)) {
      add_asks(at_ms + lasts_ms + kBackAfterMs + 100, node, limit, 8);
    }
  }

  Fields& add_asks(std::int64_t at_ms, std::int64_t node, const Fields& limit, std::int64_t times) {
    Fields& ask = add(at_ms, "ask");
    ask.set("limit", limit.text("limit"));
    ask.set("key", dice_.pick({"ann", "bob"}));
    ask.set("node", node);
    ask.set("times", times);
    if (limit.has("max_wait") && dice_.chance(60)) {
      ask.set("wait", 2500);
    }
    if (limit.has("priorities.low") && dice_.chance(40)) {
      ask.set("low", "");
    }
    if (dice_.chance(25)) {
      ask.set("with", dice_.pick({"a", "b", "c"}));
    }
    return ask;
  }

  Story& story_;
  Dice dice_;
  std::int64_t ends_ms_;
  std::string floor_;
  std::vector<Fields> limits_;  // every declaration with ceilings
  Story more_;
};

}  // namespace

void add_ceilings(Story& story, Dice dice, Features& used) {
  const bool drops_rates = dice.allowed.contains("only_ceilings");
  if (!drops_rates && !dice.allowed.contains("ceilings") && !dice.chance(25)) {
    return;
  }
  used.emplace("ceilings");
  if (dice.allowed.contains("outcomes") || dice.chance(50)) {
    used.emplace("outcomes");
    story.front().fields.set("outcomes", "");
  }
  if (drops_rates || dice.chance(50)) {
    used.emplace("only_ceilings");
    dice.allowed.emplace("only_ceilings");
  }
  CeilingsAuthor(story, std::move(dice)).write();
}

}  // namespace brigade::sim::mix
