#include "sim/cluster/zone_loads.h"

#include <array>
#include <chrono>
#include <utility>
#include <variant>

namespace brigade::sim {
namespace {

constexpr std::int64_t kZonedQuota = 30;
constexpr const char* kZoned = "zoned";
constexpr const char* kRezoned = "rezoned";

bucket::LimitSpec zoned_quota(const char* name, bucket::Window window, bucket::WindowStart start) {
  bucket::LimitSpec limit;
  limit.name = name;
  limit.per_key = limit.name == kRezoned;
  limit.window = window;
  limit.window_start = std::move(start);
  limit.set_quota(Tokens::whole(kZonedQuota));
  return limit;
}

}  // namespace

std::int64_t OtherZonesCodec::LaterDays::day_begins_ms(std::int64_t day) const {
  constexpr std::chrono::milliseconds kLater = std::chrono::hours(3);
  return rules_->day_begins_ms(day) + kLater.count();
}

void OtherZonesCodec::replace_rules(bucket::WindowStart& start) const {
  const bucket::ZoneRules*& rules = start.rules;
  const bool has_zone = rules != nullptr && database_ != Database::kEmpty;
  rules = has_zone ? &later_.try_emplace(rules, rules).first->second : nullptr;
}

bool OtherZonesCodec::decode(std::string_view bytes, node::Command& out) const {
  const bool decoded = codec_.decode(bytes, out);
  if (auto* change = std::get_if<node::Configure>(&out); decoded && change != nullptr) {
    for (bucket::LimitSpec& limit : change->limits) {
      replace_rules(limit.window_start);
    }
  }
  return decoded;
}

bool OtherZonesCodec::decode(std::string_view bytes, node::StateRecord& out) const {
  const bool decoded = codec_.decode(bytes, out);
  if (auto* config = std::get_if<node::ConfigRecord>(&out); decoded && config != nullptr) {
    replace_rules(config->spec.window_start);
  } else if (auto* head = std::get_if<node::CounterTableRecord>(&out); decoded && head != nullptr) {
    replace_rules(head->own.start);
  }
  return decoded;
}

ClockChange clock_change(std::uint64_t seed) {
  using std::chrono::year;
  const auto days_before = [](std::chrono::sys_days date) {
    return (date.time_since_epoch().count() - 2) * bucket::kMsPerDay;
  };
  const std::array all{
      ClockChange{"America/Havana", days_before(year(2024) / 11 / 3)},     // two midnights
      ClockChange{"America/Sao_Paulo", days_before(year(2018) / 11 / 4)},  // no midnight
      ClockChange{"Pacific/Apia", days_before(year(2011) / 12 / 30)},      // no such day
      ClockChange{"America/St_Johns", days_before(year(2010) / 11 / 7)},   // the date goes back
      ClockChange{"Asia/Beirut", days_before(year(2040) / 3 / 25)},
      ClockChange{"Australia/Lord_Howe", days_before(year(2024) / 4 / 7)},  // by half an hour
      ClockChange{"America/Sao_Paulo", days_before(year(2019) / 2 / 17)}};
  return all.at(seed % all.size());
}

void load_zones(World& world, TimePoint begin, Duration lasts) {
  for (const char* name : {kZoned, kRezoned}) {
    const bucket::LimitSpec limit = zoned_quota(name, bucket::Window::kDay, {});
    world.declare(limit);
    world.load({.limit = name,
                .key = limit.per_key ? "alice" : "",
                .per_second = 20,
                .around = true,
                .from = begin,
                .until = begin + lasts});
  }
}

void change_zones(World& world, const ClockChange& change, TimePoint begin, Duration lasts) {
  using bucket::Window;
  // An operator repeats each change for five seconds, so the limit also goes back and forth.
  constexpr Duration kEvery = base::milliseconds(3500);
  const std::array turns{zoned_quota(kRezoned, Window::kDay, {.zone = "Pacific/Pago_Pago"}),
                         zoned_quota(kRezoned, Window::kDay, {.zone = "Pacific/Kiritimati"}),
                         zoned_quota(kRezoned, Window::kWeek, {.zone = change.zone, .day = 3}),
                         zoned_quota(kRezoned, Window::kWeek, {.zone = change.zone, .day = 7}),
                         zoned_quota(kRezoned, Window::kMonth, {.zone = {}, .day = 31}),
                         zoned_quota(kRezoned, Window::kMonth, {.zone = change.zone, .day = 5})};
  world.change(zoned_quota(kZoned, Window::kDay, {.zone = change.zone}));
  std::size_t turn = 0;
  for (Duration at{0}; at < lasts && world.run(begin + at); at += kEvery) {
    world.change(turns.at(turn++ % turns.size()));
  }
}

}  // namespace brigade::sim
