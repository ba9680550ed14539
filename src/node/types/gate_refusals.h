// Whom a client's gate has refused since its last report (protocol 16.8). It is only shown.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace brigade::node {

// Its views last only for the call that takes it.
struct GateRefusals {
  struct Customer {
    std::string_view name;
    std::uint64_t refused = 0;
    bool may_be_secret = false;
  };

  std::span<const std::string_view> limits;  // all that the refused requests have named
  std::vector<Customer> customers;
};

}  // namespace brigade::node
