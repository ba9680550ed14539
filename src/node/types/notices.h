// Notices that a key has reached a threshold of its quota (protocol 6.22).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/types/rights.h"

namespace brigade::node {

// Also what is stored and saved of it.
struct Notice {
  std::uint64_t number = 0;  // ascends in its shard
  std::uint64_t after = 0;   // the number of the notice before it; 0: there was none
  std::int64_t at_ms = 0;
  LedgerId id = {};
  std::string key = {};       // empty: the limit has no keys, or does not keep their texts
  std::uint16_t percent = 0;  // or bucket::kCreditThreshold
  Tokens used = {};
  Tokens quota = {};
  // The key's calendar, and the number of the window in it; 0: it is the one at `at_ms`.
  bucket::Window window = bucket::Window::kDay;
  bucket::WindowStart start = {};
  std::int64_t window_number = 0;
  std::uint16_t round = 0;  // not 0: the threshold was armed again so often in this window
  friend bool operator==(const Notice&, const Notice&) = default;

  [[nodiscard]] bucket::WindowSpan span() const {
    const auto calendar = bucket::Calendar::of(window, start);
    return window_number != 0 ? calendar.numbered(window_number) : calendar.at(at_ms);
  }
};

// What a survey asks of the leaders.
struct NoticesQuery {
  std::uint32_t most = 0;                 // of each shard; 0: none are asked for
  std::vector<std::uint64_t> after = {};  // for each shard, the last number that was read
};
struct ShardNotices {
  ShardId shard;
  std::vector<Notice> notices = {};
};

// One page of the notices of all shards.
struct ListNotices {
  std::string limit = {};   // empty: of all limits
  std::string cursor = {};  // empty: from the oldest that is kept
};
struct NoticeList {
  std::vector<Notice> notices = {};  // the oldest first
  std::string next = {};
  bool more = false;       // others are there already
  bool missed = false;     // some were dropped before they were read
  bool restarted = false;  // the cursor is of other shards, so this begins with the oldest
  std::vector<ShardId> silent = {};  // shards whose notices will come later
};

}  // namespace brigade::node
