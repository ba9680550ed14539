#include "node/admin/change_log.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace brigade::node {
namespace {

// The clocks of two nodes may differ by so much.
constexpr std::int64_t kEventSkewMs = 1000;

// The change of a limit names a key in the fields "keys.KEY" and "keys.KEY.FIELD". A key may itself
// contain dots and blanks.
bool has_field_of_key(std::string_view text, std::uint64_t hash) {
  constexpr std::string_view kField = "keys.";
  for (std::size_t at = text.find(kField); at != std::string_view::npos;
       at = text.find(kField, at + 1)) {
    const std::string_view rest = text.substr(at + kField.size(), bucket::kKeyMax + 1);
    for (std::size_t end = rest.find_first_of(". "); end != std::string_view::npos;
         end = rest.find_first_of(". ", end + 1)) {
      if (ChangeEvent::hash_of(rest.substr(0, end)) == hash) {
        return true;
      }
    }
  }
  return false;
}

bool is_erased_by(const ChangeEvent& event, const ChangeEvent& forget) {
  const std::int64_t skew_ms = event.node == forget.node ? 0 : kEventSkewMs;
  if (forget.forgotten == 0 || event.at_ms > forget.at_ms + skew_ms) {
    return false;
  }
  return event.key.empty() ? has_field_of_key(event.from, forget.forgotten) ||
                                 has_field_of_key(event.to, forget.forgotten)
                           : ChangeEvent::hash_of(event.key) == forget.forgotten;
}

bool of_one_command(const ChangeEvent& older, const ChangeEvent& newer) {
  constexpr std::int64_t kWithinMs = 1000;
  return !older.key.empty() && older.key == newer.key && older.limit != newer.limit &&
         older.who == newer.who && older.node == newer.node &&
         newer.at_ms - older.at_ms < kWithinMs;
}

}  // namespace

void ChangeLog::add(const std::vector<ChangeEvent>& events) {
  const std::size_t before = events_.size();
  events_.insert(events.begin(), events.end());
  const auto forgets = [](const ChangeEvent& one) { return one.forgotten != 0; };
  if (events_.size() > before && std::ranges::any_of(events_, forgets)) {
    std::set<ChangeEvent> kept;
    for (ChangeEvent event : events_) {
      if (std::ranges::any_of(events_, [&](const auto& one) { return is_erased_by(event, one); })) {
        event.key = event.from = "";  // a reason may name the customer too
        event.to = "(about a key that is forgotten)";
      }
      kept.insert(std::move(event));
    }
    events_ = std::move(kept);
  }
  std::size_t commands = 0;
  std::size_t count = 0;
  for (auto one = events_.rbegin(); one != events_.rend(); ++one) {
    commands += one != events_.rbegin() && of_one_command(*one, *std::prev(one)) ? 0 : 1;
    if (commands > kKept || ++count > kEventsMax) {
      events_.erase(events_.begin(), one.base());
      return;
    }
  }
}

}  // namespace brigade::node
