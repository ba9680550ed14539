#include "node/store/request_ids.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"

namespace brigade::node {
namespace {

constexpr std::uint64_t kHoleMark = 0x686f'6c65'686f'6c65;

bool is_hole(const KeyHash& id) {
  return id.low == kHoleMark;
}

}  // namespace

ShardTime RequestIds::applied(const KeyHash& id) const {
  return is_hole(id) ? ShardTime(static_cast<std::int64_t>(id.high)) : ids_.find(id)->applied;
}

std::optional<StrictIdRecord> RequestIds::find(const KeyHash& id) const {
  const Effect* const effect = ids_.find(id);
  if (effect == nullptr) {
    return std::nullopt;
  }
  StrictIdRecord record{.id = id,
                        .applied = effect->applied,
                        .remaining = effect->remaining,
                        .call = effect->call,
                        .cost = effect->cost};
  if (const CallEnd* const end = ends_.find(id)) {
    record.end = *end;
  }
  if (const Details* const details = details_.find(id)) {
    record.refused = details->refused;
    record.overdraft = details->overdraft;
    record.drawn = details->drawn;
    record.told = details->told;
  }
  return record;
}

void RequestIds::note_details(const StrictIdRecord& record) {
  if (record.refused || record.overdraft > Tokens{} || record.drawn != bucket::Drawn() ||
      !record.told.numbers.empty()) {
    details_.insert(record.id, {.refused = record.refused,
                                .overdraft = record.overdraft,
                                .drawn = record.drawn,
                                .told = record.told});
  }
  if (record.end != CallEnd()) {
    ends_.insert(record.id, record.end);
  }
}

void RequestIds::erase_details(const KeyHash& id) {
  details_.erase(id);
  ends_.erase(id);
}

bool RequestIds::add(const StrictIdRecord& record) {
  if (!ids_.insert(record.id, {record.applied, record.remaining, record.call, record.cost})) {
    return false;
  }
  note_details(record);
  Line& line = line_of(record.id);
  // Only what storage or a snapshot kept comes in another order than it was applied in.
  line.sorted = line.sorted &&
                (line.oldest_first.empty() || applied(line.oldest_first.back()) <= record.applied);
  line.oldest_first.push_back(record.id);
  return true;
}

std::optional<ShardTime> RequestIds::give_back(const KeyHash& id, ShardTime now) {
  constexpr Tokens kGivenBack = Tokens::micro(Tokens::kMaxMicro);  // more than any take leaves
  if (add({.id = id, .applied = now, .remaining = kGivenBack})) {
    return std::nullopt;
  }
  Effect& effect = *ids_.find(id);
  const bool charged = std::exchange(effect.remaining, kGivenBack) != kGivenBack;
  return charged ? std::optional(effect.applied) : std::nullopt;
}

void RequestIds::sort(Line& line) const {
  if (std::exchange(line.sorted, true)) {
    return;
  }
  std::vector<std::pair<ShardTime, KeyHash>> by_time;
  by_time.reserve(line.oldest_first.size());
  for (const KeyHash& id : line.oldest_first) {
    by_time.emplace_back(applied(id), id);
  }
  std::sort(by_time.begin(), by_time.end());
  std::transform(by_time.begin(), by_time.end(), line.oldest_first.begin(),
                 [](const auto& one) { return one.second; });
}

void RequestIds::replace(const StrictIdRecord& record) {
  update(record);
  line_of(record.id).sorted = false;
}

void RequestIds::update(const StrictIdRecord& record) {
  *ids_.find(record.id) = {record.applied, record.remaining, record.call, record.cost};
  erase_details(record.id);
  note_details(record);
}

void RequestIds::erase(const KeyHash& id) {
  Line& line = line_of(id);
  sort(line);
  const auto from = std::ranges::lower_bound(line.oldest_first, applied(id), {},
                                             [&](const KeyHash& one) { return applied(one); });
  *std::find(from, line.oldest_first.end(), id) = {
      .high = static_cast<std::uint64_t>(applied(id).count()), .low = kHoleMark};
  if (++line.holes > line.oldest_first.size() / 2) {
    std::erase_if(line.oldest_first, is_hole);
    line.holes = 0;
  }
  ids_.erase(id);
  erase_details(id);
}

std::vector<StrictIdRecord> RequestIds::take_old(ShardTime now, std::size_t most) {
  std::vector<StrictIdRecord> old;
  for (Line& line : lines_) {
    sort(line);
    std::deque<KeyHash>& ids = line.oldest_first;
    while (!ids.empty() && old.size() < most) {
      if (is_hole(ids.front())) {
        ids.pop_front();
        --line.holes;
        continue;
      }
      const ShardTime oldest = applied(ids.front());
      const bool too_many = ids.size() - line.holes > line.most;
      if (oldest + kWindow >= now && !too_many) {
        break;
      }
      if (too_many) {
        COVERED("the oldest strict ids are forgotten early: there are too many");
      }
      // All of one stamp together: which of them was first, replicas that began with a snapshot do
      // not know.
      for (; !ids.empty() && applied(ids.front()) == oldest; ids.pop_front()) {
        if (is_hole(ids.front())) {
          --line.holes;
          continue;
        }
        old.push_back(*find(ids.front()));
        ids_.erase(ids.front());
        erase_details(ids.front());
      }
    }
  }
  return old;
}

void RequestIds::walk(const KeyHash& from,
                      const std::function<bool(const StrictIdRecord&)>& visit) const {
  ids_.walk(from, [&](const KeyHash& id, const Effect&) { return visit(*find(id)); });
}

bool RequestIds::is_crowded_since(ShardTime since) const {
  return std::ranges::any_of(lines_, [&](const Line& line) {
    return line.oldest_first.size() - line.holes > line.most / 2 &&
           applied(line.oldest_first.front()) >= since;
  });
}

std::size_t RequestIds::memory() const {
  return ids_.memory() + details_.memory() + ends_.memory() + ids_.size() * sizeof(KeyHash);
}

void RequestIds::check_invariants() const {
  BRIGADE_CHECK(ids_.size() + lines_[0].holes + lines_[1].holes ==
                lines_[0].oldest_first.size() + lines_[1].oldest_first.size());
}

}  // namespace brigade::node
