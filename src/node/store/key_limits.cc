#include "node/store/key_limits.h"

#include <algorithm>
#include <charconv>

#include "base/hex.h"
#include "bucket/key_policy.h"

namespace brigade::node {
namespace {

constexpr int kHashDigits = 16;
constexpr std::size_t kSuffix = 1 + 2 * kHashDigits;

bucket::LimitSpec policy_of(const KeyRecord& record, const bucket::LimitSpec& limit) {
  bucket::LimitSpec policy = bucket::policy_for(*record.in_force(), limit);
  policy.name = KeyLimits::name_of(record.id);
  return policy;
}

std::uint64_t read_hex(std::string_view digits) {
  std::uint64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value, 16);
  return value;
}

}  // namespace

std::string KeyLimits::name_of(const LedgerId& id) {
  return id.limit + '#' + base::hex(id.key.high, kHashDigits) + base::hex(id.key.low, kHashDigits);
}

const ConfigRecord* KeyLimits::named(std::string_view name) const {
  if (keys_.empty() || name.size() <= kSuffix || name[name.size() - kSuffix] != '#') {
    return nullptr;
  }
  const std::string_view digits = name.substr(name.size() - kSuffix + 1);
  const ConfigRecord* found = find({.high = read_hex(digits.substr(0, kHashDigits)),
                                    .low = read_hex(digits.substr(kHashDigits))});
  return found != nullptr && found->spec.name == name ? found : nullptr;
}

void KeyLimits::put(const KeyRecord& record, const bucket::LimitSpec& limit) {
  erase(record.id.key);
  const KeyHash& key = record.id.key;
  keys_.insert_or_assign(
      key, One{.record = record,
               .config = {.spec = policy_of(record, limit), .version = record.version}});
  by_limit_[record.id.limit].insert(key);
  if (record.by_hand.terms && record.by_hand.expires_ms > 0) {
    ends_.emplace(record.by_hand.expires_ms, key);
  }
}

void KeyLimits::erase(const KeyHash& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) {
    return;
  }
  const KeyRecord& record = found->second.record;
  ends_.erase({record.by_hand.expires_ms, key});
  const auto limit = by_limit_.find(record.id.limit);
  limit->second.erase(key);
  if (limit->second.empty()) {
    by_limit_.erase(limit);
  }
  keys_.erase(found);
}

bool KeyLimits::has_room(std::string_view limit) const {
  const auto found = by_limit_.find(limit);
  return found == by_limit_.end() || found->second.size() < bucket::kKeyTermsMax;
}

std::vector<KeyHash> KeyLimits::of(std::string_view limit) const {
  const auto found = by_limit_.find(limit);
  return found == by_limit_.end()
             ? std::vector<KeyHash>()
             : std::vector<KeyHash>(found->second.begin(), found->second.end());
}

std::vector<KeyChange> KeyLimits::ended(std::int64_t wall_ms) const {
  std::vector<KeyChange> all;
  for (auto it = ends_.begin(); it != ends_.end() && it->first <= wall_ms; ++it) {
    const KeyRecord& record = look_up(it->second)->record;
    all.push_back({.act = KeyChange::Act::kOverride,
                   .id = record.id,
                   .key = record.key,
                   .rule = {.author = {}, .reason = {}, .expires_ms = it->first}});
    if (all.size() == kEndedMax) {
      break;
    }
  }
  return all;
}

}  // namespace brigade::node
