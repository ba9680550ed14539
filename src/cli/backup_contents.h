// Counts what a backup holds, and describes it for people and as JSON.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "cli/json_read.h"
#include "node/types/backup_page.h"

namespace brigade::cli {

class BackupContents {
 public:
  void add(const node::BackupPage& page);

  // "3 limits, 1000 buckets, 1 key with own terms, 2 overrides, 0 request ids"
  [[nodiscard]] std::string text() const;
  // When the backup began: "2026-03-01 04:00:00 UTC".
  [[nodiscard]] std::string time_text() const;
  [[nodiscard]] json as_json() const;
  // A line for each limit whose use the cluster did not know in full.
  [[nodiscard]] std::string warnings() const;

 private:
  std::int64_t taken_ms_ = 0;
  std::uint64_t limits_ = 0;
  std::uint64_t buckets_ = 0;
  std::uint64_t own_terms_ = 0;  // declared with their limit
  std::uint64_t overrides_ = 0;  // of keys and of nodes
  std::uint64_t ids_ = 0;
  std::uint64_t bans_ = 0;
  std::set<std::string> inexact_;  // limits
  std::set<std::string> advanced_;
};

}  // namespace brigade::cli
