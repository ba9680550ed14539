#include "api/redis/slot_map.h"

#include <algorithm>
#include <climits>
#include <cstdint>

#include "base/hex.h"

namespace brigade::api {

int hash_slot(std::string_view key) {
  constexpr unsigned kPolynomial = 0x1021;
  constexpr unsigned kTopBit = 0x8000;
  const std::size_t open = key.find('{');
  const std::size_t close = key.find('}', open);
  if (close != std::string_view::npos && close > open + 1) {
    key = key.substr(open + 1, close - open - 1);
  }
  unsigned crc = 0;
  for (const char byte : key) {
    crc ^= static_cast<unsigned>(static_cast<unsigned char>(byte)) << unsigned{CHAR_BIT};
    for (int bit = 0; bit < CHAR_BIT; ++bit) {
      crc = (crc << 1U) ^ ((crc & kTopBit) != 0 ? kPolynomial : 0);
    }
  }
  return static_cast<int>(crc % kHashSlots);
}

SlotMap::SlotMap(const std::vector<ClusterNode>& nodes) : asked_(nodes.front()) {
  for (const ClusterNode& node : nodes) {
    if (node.ready) {
      ranges_.push_back({.node = node});
    }
  }
  std::ranges::sort(ranges_, {}, [](const Range& range) { return range.node.id; });
  const int count = static_cast<int>(ranges_.size());
  for (int place = 0; Range& range : ranges_) {
    range.first = place * kHashSlots / count;
    ++place;
    range.last = (place * kHashSlots / count) - 1;
  }
}

const ClusterNode& SlotMap::owner(int slot) const {
  return std::ranges::lower_bound(ranges_, slot, {}, &Range::last)->node;
}

std::string SlotMap::id_of(const ClusterNode& node) {
  constexpr int kDigits = 16;
  constexpr std::size_t kZeros = 24;
  return base::hex(node.id.value(), kDigits) + std::string(kZeros, '0');
}

std::string SlotMap::nodes_text() const {
  const auto line = [&](const ClusterNode& node) {
    return id_of(node) + " " + address_of(node) + "@0 " + (node.id == asked_.id ? "myself," : "") +
           "master - 0 0 0 connected";
  };
  std::string text = asked_.ready ? "" : line(asked_) + "\n";
  for (const Range& range : ranges_) {
    text += line(range.node) + " " + std::to_string(range.first) + "-" +
            std::to_string(range.last) + "\n";
  }
  return text;
}

std::string SlotMap::info_text() const {
  const std::string slots = std::to_string(ranges_.empty() ? 0 : kHashSlots);
  return std::string("cluster_state:") + (ranges_.empty() ? "fail" : "ok") +
         "\r\ncluster_slots_assigned:" + slots + "\r\ncluster_slots_ok:" + slots +
         "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:" +
         std::to_string(ranges_.size() + (asked_.ready ? 0 : 1)) +
         "\r\ncluster_size:" + std::to_string(ranges_.size()) +
         "\r\ncluster_current_epoch:0\r\ncluster_my_epoch:0\r\n";
}

}  // namespace brigade::api
