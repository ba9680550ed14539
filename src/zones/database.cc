#include "zones/database.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <absl/time/internal/cctz/include/cctz/civil_time.h>
#include <absl/time/internal/cctz/include/cctz/time_zone.h>
#include <absl/time/internal/cctz/include/cctz/zone_info_source.h>

#include "base/did_you_mean.h"
#include "base/value_text.h"
#include "zones/embedded.h"

namespace brigade::zones {
namespace {

namespace cctz = absl::time_internal::cctz;

// Ignores case. Null if there is none.
const EmbeddedZone* embedded(std::string_view name) {
  const auto lower = [](const EmbeddedZone& zone) { return base::ascii_lower(zone.name); };
  const std::string wanted = base::ascii_lower(name);
  const auto all = embedded_zones();
  const auto found = std::ranges::lower_bound(all, wanted, {}, lower);
  return found != all.end() && lower(*found) == wanted ? &*found : nullptr;
}

class EmbeddedSource final : public cctz::ZoneInfoSource {
 public:
  explicit EmbeddedSource(std::string_view tzif) : rest_(tzif) {}

  std::size_t Read(void* to, std::size_t size) override {
    const std::size_t copied = rest_.copy(static_cast<char*>(to), size);
    rest_.remove_prefix(copied);
    return copied;
  }
  int Skip(std::size_t size) override {
    rest_.remove_prefix(std::min(size, rest_.size()));
    return 0;
  }

 private:
  std::string_view rest_;
};

using Source = std::unique_ptr<cctz::ZoneInfoSource>;

Source open_embedded(const std::string& name,
                     const std::function<Source(const std::string&)>& /*open_file*/) {
  const EmbeddedZone* zone = embedded(name);
  return zone == nullptr ? nullptr : std::make_unique<EmbeddedSource>(zone->tzif);
}

struct alignas(std::int64_t) Known {
  std::int32_t day = INT32_MIN;
  std::int32_t after_utc_ms = 0;  // how much later than in UTC the day begins
};

// Decisions ask for the same few days again and again, so it remembers the library's answers.
class LoadedZone final : public bucket::ZoneRules {
 public:
  explicit LoadedZone(cctz::time_zone zone) : zone_(zone) {}

  [[nodiscard]] std::int64_t day_begins_ms(std::int64_t day) const override {
    std::atomic<Known>& slot = known_.at(static_cast<std::size_t>(day) % kSlots);
    Known known = slot.load(std::memory_order_relaxed);
    if (known.day != day) {
      known = {.day = static_cast<std::int32_t>(day), .after_utc_ms = look_up(day)};
      slot.store(known, std::memory_order_relaxed);
    }
    return day * bucket::kMsPerDay + known.after_utc_ms;
  }

 private:
  // No window is a multiple of this many days long, so its two ends never share a slot.
  static constexpr std::size_t kSlots = 64;

  [[nodiscard]] std::int32_t look_up(std::int64_t day) const {
    const auto midnight = zone_.lookup(cctz::civil_second(cctz::civil_day(1970, 1, 1) + day));
    // A skipped midnight is passed when the clocks jump. Of a repeated one the first counts.
    const bool skipped = midnight.kind == cctz::time_zone::civil_lookup::SKIPPED;
    const std::chrono::milliseconds at =
        (skipped ? midnight.trans : midnight.pre).time_since_epoch();
    return static_cast<std::int32_t>(at.count() - day * bucket::kMsPerDay);
  }

  cctz::time_zone zone_;
  mutable std::array<std::atomic<Known>, kSlots> known_;
};

// A zone whose name, or whose city, is close to `text`. Empty if there is none.
std::string similar_zone(std::string_view text) {
  const auto city_of = [](std::string_view name) {
    std::string city = base::ascii_lower(name.substr(name.rfind('/') + 1));
    std::ranges::replace(city, ' ', '_');
    return city;
  };
  const auto all = embedded_zones();
  std::vector<std::string> cities;
  for (const EmbeddedZone& zone : all) {
    cities.push_back(city_of(zone.name));
  }
  const auto found = std::ranges::find(cities, base::nearest(city_of(text), cities));
  return found == cities.end()
             ? std::string()
             : std::string(all[static_cast<std::size_t>(found - cities.begin())].name);
}

}  // namespace

std::string_view version() {
  return embedded_version();
}

std::int64_t age_ms(std::int64_t wall_ms) {
  return std::max<std::int64_t>(0, wall_ms - embedded_day() * bucket::kMsPerDay);
}

bool is_old(std::int64_t wall_ms) {
  return age_ms(wall_ms) > 366 * bucket::kMsPerDay;
}

const bucket::ZoneRules* find(std::string_view name) {
  static std::mutex mutex;
  static std::map<std::string_view, LoadedZone> loaded;
  const EmbeddedZone* zone = name.empty() ? nullptr : embedded(name);
  if (zone == nullptr || zone->name != name) {
    return nullptr;
  }
  cctz::time_zone rules;
  if (!cctz::load_time_zone(std::string(name), &rules)) {
    return nullptr;
  }
  const std::scoped_lock lock(mutex);
  return &loaded.try_emplace(zone->name, rules).first->second;
}

base::Result<bucket::WindowStart> parse(std::string_view text) {
  const EmbeddedZone* zone = embedded(text);
  if (zone != nullptr && (zone->name == "UTC" || zone->name == "Etc/UTC")) {
    return bucket::WindowStart{};
  }
  if (const bucket::ZoneRules* rules = zone != nullptr ? find(zone->name) : nullptr) {
    return bucket::WindowStart{.zone = std::string(zone->name), .rules = rules};
  }
  base::Error error = base::expected_error(
      "a name from the tz database (" + std::string(version()) + ") such as Europe/Berlin", text);
  // A similar name is no similar offset: "GMT+2" is not Etc/GMT+2, and "PST" is not EST.
  const bool is_offset = std::ranges::none_of(text, [](char c) { return c >= 'a' && c <= 'z'; }) ||
                         text.find_first_of("0123456789") != std::string_view::npos;
  if (const std::string similar = is_offset ? "" : similar_zone(text); !similar.empty()) {
    error.message += "; did you mean `" + similar + "`?";
  }
  return error;
}

}  // namespace brigade::zones

// CCTZ's hook for another source of zones than the machine's files. A shared CCTZ must see it.
[[gnu::visibility("default")]] absl::time_internal::cctz_extension::ZoneInfoSourceFactory
    absl::time_internal::cctz_extension::zone_info_source_factory = brigade::zones::open_embedded;
