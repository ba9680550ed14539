#include "node/store/limit_catalog.h"

#include <algorithm>
#include <set>

#include "node/types/key_layers.h"

namespace brigade::node {

const ConfigRecord* LimitCatalog::declared(std::string_view name) const {
  const auto found = limits_.find(name);
  return found == limits_.end() ? nullptr : &found->second;
}

const ConfigRecord* LimitCatalog::limit(std::string_view name) const {
  const auto found = limits_.find(name);
  if (found != limits_.end()) {
    return &found->second;
  }
  const ConfigRecord* own = key_limits_.named(name);
  return own != nullptr ? own : key_groups_.named(name);
}

std::size_t LimitCatalog::max_keys(std::string_view limit) const {
  const ConfigRecord* config = this->limit(limit);
  static const bucket::LimitSpec kImplicit;
  return static_cast<std::size_t>((config != nullptr ? &config->spec : &kImplicit)->max_keys);
}

std::optional<std::string> LimitCatalog::mistake_in(const Configure& command) const {
  if (!command.versions.empty() && command.versions.size() != command.limits.size()) {
    return "each limit of a copy needs its version";
  }
  for (const bucket::LimitSpec& spec : command.limits) {
    if (const auto status = bucket::validate(spec); !status) {
      return spec.name + ": " + status.error().message;
    }
  }
  // The node that asked may not have heard of `protect` yet.
  for (const std::string& name : command.dropped) {
    const ConfigRecord* const known = declared(name);
    if (known != nullptr && known->spec.protect && is_home(name) && !command.restore) {
      return name + " has `protect: true`";
    }
  }
  // Nor that the limit has become a quota, whose bill a reset would change.
  for (const KeyChange& change : command.keys) {
    const ConfigRecord* const known = change.by_client ? declared(change.id.limit) : nullptr;
    if (known != nullptr && !known->spec.client_reset) {
      return change.id.limit + " lets no client reset a key";
    }
  }
  const auto added =
      std::count_if(command.limits.begin(), command.limits.end(),
                    [&](const bucket::LimitSpec& spec) { return !limits_.contains(spec.name); });
  if (limits_.size() + static_cast<std::size_t>(added) > kMaxLimits) {
    return "more than 10000 limits";
  }
  return std::nullopt;
}

std::vector<std::string> LimitCatalog::deleted_by(const Configure& command) const {
  std::vector<std::string> names = command.dropped;
  if (command.prune) {
    for (const std::string& name : unlisted(limits(), command.limits)) {
      if (is_home(name)) {
        names.push_back(name);
      }
    }
  }
  return names;
}

std::vector<KeyChange> LimitCatalog::key_changes(const Configure& command, const RequestIds& done,
                                                 ClusterVersion version) const {
  const auto changes = [&](const KeyChange& one) {
    const KeyRecord* known = key_limits_.record(one.id.key);
    const KeyLayers none;
    const KeyLayers& by_hand = known == nullptr ? none : known->by_hand;
    switch (one.act) {
      case KeyChange::Act::kReset:
        return !done.find(one.request) || bug_ == Bug::kResetTwice;
      case KeyChange::Act::kDeclare:
        return (known == nullptr ? std::nullopt : known->declared) != one.rule.terms;
      case KeyChange::Act::kForget:
        return known != nullptr;
      case KeyChange::Act::kOverride:
        break;
    }
    if (version >= kLayersVersion) {
      // If a restore's entry is repeated, the plan before this one removes the next plan again.
      return (command.restore && one.rule.layer == KeyLayer::kNext) ||
             after_command(by_hand, one.rule) != by_hand;
    }
    return one.rule.terms ? by_hand != KeyLayers{one.rule}
                          : !by_hand.empty() && (one.rule.expires_ms == 0 ||
                                                 one.rule.expires_ms == by_hand.front().expires_ms);
  };
  std::vector<KeyChange> all;
  std::set<KeyHash> declared;
  for (const KeyChange& one : command.keys) {
    if (one.act == KeyChange::Act::kDeclare) {
      declared.insert(one.id.key);
    }
    if (changes(one)) {
      all.push_back(one);
    }
  }
  for (const std::string& limit : command.keys_of) {
    for (const KeyHash& key : key_limits_.declared_of(limit)) {
      const KeyRecord& known = *key_limits_.record(key);
      if (known.declared && !declared.contains(key)) {
        all.push_back({.act = KeyChange::Act::kDeclare, .id = known.id, .key = known.key});
      }
    }
  }
  return all;
}

void LimitCatalog::put(const ConfigRecord& config) {
  limits_.edit().insert_or_assign(config.spec.name, config);
  key_groups_.put(config);
  key_limits_.follow_plans(config);
  writes_.touch(config);
}

void LimitCatalog::erase(const std::string& name) {
  const auto found = limits_.find(name);
  key_groups_.erase(name);
  writes_.drop(found->second);
  limits_.erase(found);
}

void LimitCatalog::put_key(const KeyRecord& record, const ConfigRecord& limit) {
  key_limits_.put(record, limit);
  writes_.touch(record);
}

void LimitCatalog::refresh_key(const KeyHash& key, const ConfigRecord& limit) {
  key_limits_.put(KeyRecord(*key_limits_.record(key)), limit);
}

void LimitCatalog::erase_key(const KeyHash& key) {
  writes_.drop(*key_limits_.record(key));
  key_limits_.erase(key);
}

bool LimitCatalog::restore(const ConfigRecord& record) {
  if (!limits_.edit().emplace(record.spec.name, record).second || !bucket::validate(record.spec)) {
    return false;
  }
  key_groups_.put(record);
  return true;
}

bool LimitCatalog::restore(const KeyRecord& record) {
  const ConfigRecord* whole = limit(record.id.limit);
  if (whole == nullptr || record.is_empty() || key_limits_.record(record.id.key) != nullptr) {
    return false;
  }
  key_limits_.put(record, *whole);
  return true;
}

}  // namespace brigade::node
