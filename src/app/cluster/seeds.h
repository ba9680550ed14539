// Makes the seed list that bootstrap and gossip work with, and keeps it up to date as DNS answers.
//
// With --seed, it finds this node in the list, which may name it otherwise than --advertise does.
// With --seed-dns, each address of the name is a seed.
//
// Threads: single-threaded (the loop's).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "net/address.h"
#include "net/resolver.h"

namespace brigade::app {

class SeedFinder {
 public:
  // All are "host:port".
  struct Sources {
    std::string self;                // as advertised
    std::vector<std::string> seeds;  // --seed
    std::string seed_dns;            // --seed-dns; empty: none
  };
  // The seeds, once each, with `self` in place of every other text for this node's address.
  using Found = std::function<void(std::vector<std::string>)>;

  // Calls `found` from the loop with the first list and with each change. With --seed-dns the list
  // is never empty.
  SeedFinder(asio::io_context& io, const Sources& sources, Found found);

  // This node is a member: changes are less urgent from now on.
  void slow_down() { slow_ = true; }

 private:
  void look_up();
  void looked_up();
  [[nodiscard]] bool may_be_self(const net::HostPort& seed) const;
  [[nodiscard]] bool is_self(const std::string& host) const;
  [[nodiscard]] std::vector<std::string> listed_seeds() const;
  [[nodiscard]] std::vector<std::string> discovered_seeds() const;

  net::Resolver& resolver_;
  asio::steady_timer timer_;
  net::HostPort self_;
  std::vector<net::HostPort> seeds_;
  std::optional<net::HostPort> seed_dns_;
  Found found_;
  std::set<asio::ip::address> local_;                     // of this machine's interfaces
  std::map<std::string, net::Resolver::Answer> answers_;  // by host
  std::size_t pending_ = 0;
  std::optional<std::vector<std::string>> told_;
  bool slow_ = false;
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::app
