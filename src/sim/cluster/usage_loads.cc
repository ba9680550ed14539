#include "sim/cluster/usage_loads.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "sim/cluster/checkers/checkers.h"

namespace brigade::sim {
namespace {

constexpr const char* kMetered = "metered";
constexpr Duration kListUseEvery = base::milliseconds(370);

// What had been taken when each unanswered listing was asked for.
using OpenListings = std::map<node::Ticket, UsageChecker::Taken>;

void list_use(World& world, const std::shared_ptr<OpenListings>& open, std::size_t turn) {
  world.at_node(turn % world.machines(), [&](node::Node& node, Instant now) {
    const node::Ticket ticket = world.new_ticket();
    open->emplace(ticket, world.checkers().usage().taken());
    node.admin(
        node::ListUsage{
            .limit = kMetered, .top = turn % 2 * 10, .wall_ms = node.agreed_time().ms_at(now)},
        ticket, now);
  });
}

}  // namespace

void load_usage(World& world, TimePoint begin, Duration lasts) {
  bucket::LimitSpec limit;
  limit.name = kMetered;
  limit.per_key = true;
  limit.window = bucket::Window::kDay;
  limit.set_quota(Tokens::whole(1000));
  world.declare(limit);
  for (const auto& [key, per_second] :
       {std::pair{"busy", 80.0}, {"ann", 6.0}, {"bob", 3.0}, {"cy", 2.0}, {"di", 0.5}}) {
    world.checkers().usage().watch({.limit = kMetered, .key = key});
    world.load({.limit = kMetered,
                .key = key,
                .per_second = per_second,
                .around = true,
                .from = begin,
                .until = begin + lasts});
  }
  const auto open = std::make_shared<OpenListings>();
  world.listen([&world, open](const node::Actions& actions) {
    for (const node::AdminAnswer& answer : actions.admin) {
      const auto asked = open->extract(answer.ticket);
      if (const auto* view = std::get_if<node::UsageView>(&answer.reply);
          asked && view != nullptr) {
        // After this event, in which the checkers also hear of the answers to clients.
        world.at(world.now(), [&world, listed = *view, before = std::move(asked.mapped())] {
          world.checkers().usage().check(listed, before);
        });
      }
    }
  });
  std::size_t turn = 0;
  for (TimePoint at = begin; at < begin + lasts + base::seconds(1); at += kListUseEvery) {
    world.at(at, [&world, open, now = ++turn] { list_use(world, open, now); });
  }
}

}  // namespace brigade::sim
