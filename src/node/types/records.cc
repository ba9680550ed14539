#include "node/types/records.h"

#include <array>
#include <set>
#include <string_view>

#include "base/packed_pairs.h"

namespace brigade::node {
namespace {

void append(std::string& out, std::uint64_t value) {
  std::array<char, sizeof(value)> big_endian{};
  for (auto byte = big_endian.rbegin(); byte != big_endian.rend(); ++byte, value >>= 8U) {
    *byte = static_cast<char>(value);
  }
  out.append(big_endian.data(), big_endian.size());
}
void append(std::string& out, base::Duration since) {
  append(out, static_cast<std::uint64_t>(since.count()));
}
void append(std::string& out, const std::string& name) {
  out += name;
  out += '\0';  // names hold no zero byte, so that no name is another's prefix
}
void append(std::string& out, const KeyHash& hash) {
  append(out, hash.high);
  append(out, hash.low);
}
void append(std::string& out, const LedgerId& id) {
  append(out, id.limit);
  append(out, id.key);
}

template <class... Parts>
std::string key_of(char kind, const Parts&... parts) {
  constexpr std::size_t kUsualBytes = 39;  // a key's hash and a short name, in one allocation
  std::string key;
  key.reserve(kUsualBytes);
  key += kind;
  (append(key, parts), ...);
  return key;
}

// Their order is the one in which they can be restored: a limit's buckets as such (a) before those
// of its keys, keys with terms of their own (k) after the limits. Those that many are written of
// begin with a time: a store takes what comes in order far faster than what is scattered.
struct KeyOf {
  std::string operator()(std::monostate) const { return {}; }
  std::string operator()(const MetaRecord&) const { return "m"; }
  std::string operator()(const ConfigRecord& r) const { return "c" + r.spec.name; }
  std::string operator()(const BucketsRecord& r) const {
    return key_of('a', r.limit) + (r.per_key ? 'k' : 'w');
  }
  std::string operator()(const BucketRecord& r) const { return key_of('b', r.id); }
  std::string operator()(const StrictRefundsRecord& r) const { return key_of('f', r.id); }
  std::string operator()(const StrictIdRecord& r) const { return key_of('i', r.applied, r.id); }
  std::string operator()(const KeyRecord& r) const { return key_of('k', r.id); }
  std::string operator()(const LedgerRecord& r) const { return key_of('l', r.id); }
  std::string operator()(const NodeRecord& r) const { return key_of('n', r.node.value()); }
  std::string operator()(const SetOverride& r) const {
    return key_of('o', r.limit, r.node.value());
  }
  std::string operator()(const BanRecord& r) const { return key_of('x', r.id); }
  std::string operator()(const LearnedSlots& r) const { return key_of('q', r.limit); }
  std::string operator()(const SlotMark& r) const {
    return key_of('p', r.ledger, r.holder.node.value(), r.holder.boot);
  }
  std::string operator()(const Reservation& r) const { return key_of('r', r.since, r.id); }
  std::string operator()(const SessionRecord& r) const { return key_of('s', r.account.value()); }
  // Before all buckets, which carry tallies, and the keys after them.
  std::string operator()(const UsageTableRecord& r) const { return key_of('U', r.limit); }
  std::string operator()(const UsageRecord& r) const { return key_of('u', r.id); }
  std::string operator()(const CounterTableRecord& r) const { return key_of('V', r.limit); }
  std::string operator()(const Notice& r) const { return key_of('w', r.number); }
  std::string operator()(const WindowEntry& r) const {
    return key_of('y', r.ends, r.id.key, r.length);
  }
  std::string operator()(const CounterPage& r) const {
    return r.number != 0 || r.keys.empty() ? key_of('v', r.number)
                                           : key_of('v', r.number, r.limit, r.keys.front().key);
  }
};

}  // namespace

const std::optional<bucket::KeyTerms>& KeyRecord::in_force() const {
  static const std::optional<bucket::KeyTerms> kNoTerms;
  const bool is_overridden = !by_hand.empty() && gives_terms(by_hand.back().layer);
  const std::optional<bucket::KeyTerms>& top = is_overridden ? by_hand.back().terms : declared;
  return top && top->has_only_start() ? kNoTerms : top;
}

std::vector<std::string> unlisted(const ConfigsByName& limits,
                                  const std::vector<bucket::LimitSpec>& listed) {
  std::set<std::string_view> names;
  for (const bucket::LimitSpec& limit : listed) {
    names.insert(limit.name);
  }
  std::vector<std::string> others;
  for (const auto& [name, config] : limits) {
    if (!names.contains(name)) {
      others.push_back(name);
    }
  }
  return others;
}

std::string record_key(const StateRecord& record) {
  return std::visit(KeyOf{}, record);
}

RecordWrite write_of(const StateRecord& record, const Codec& codec) {
  return {.key = record_key(record), .value = codec.encode(record)};
}

void pack_record(const StateRecord& record, const Codec& codec, std::string& bytes) {
  base::append_pair(bytes, record_key(record), codec.encode(record));
}

}  // namespace brigade::node
