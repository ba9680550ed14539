// Turns the clients of a log into the keys that /v1/check counts them under, and tells where that
// is in doubt (docs/reference/traces.md, Addresses).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recording/layout.h"

namespace brigade::recording {

class ClientKeys {
 public:
  ClientKeys(const ReadOptions& options, const Layout::Traits& traits);

  // Learns from a record whether addresses have ports, before the first one is read.
  void observe(std::string_view text);
  // Valid until the next call, and as long as `text`.
  std::string_view key_of(std::string_view text);
  [[nodiscard]] std::vector<std::string> doubts() const;

 private:
  std::string_view address_in(std::string_view text);

  AddressKeys wanted_;
  std::optional<bucket::TrustedProxies> proxies_;
  bucket::VisitorPrefixes prefixes_;
  bool is_address_field_;
  bool is_literal_;
  bool expects_addresses_;
  bool has_seen_port_ = false;
  bool has_seen_no_port_ = false;
  bool has_seen_address_ = false;
  std::size_t lists_ = 0;
  std::string first_client_;
  std::size_t of_first_client_ = 0;  // requests
  bool has_second_client_ = false;
  std::string first_ipv6_;  // the first address that is not its own key
  std::string key_;
};

}  // namespace brigade::recording
