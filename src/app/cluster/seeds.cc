#include "app/cluster/seeds.h"

#include <algorithm>
#include <utility>

#include "app/own_names.h"

namespace brigade::app {
namespace {

constexpr base::Duration kSeedsAgain = base::milliseconds(500);
constexpr base::Duration kSeedsAgainAsMember = base::seconds(10);

}  // namespace

SeedFinder::SeedFinder(asio::io_context& io, const Sources& sources, Found found)
    : resolver_(asio::use_service<net::Resolver>(io)),
      timer_(io),
      self_(net::parse_host_port(sources.self).value()),
      found_(std::move(found)) {
  for (const std::string& text : own_addresses()) {
    std::error_code error;
    const auto address = asio::ip::make_address(text, error);
    if (!error) {
      local_.insert(address);
    }
  }
  for (const std::string& text : sources.seeds) {
    const net::HostPort& seed = seeds_.emplace_back(net::parse_host_port(text).value());
    if (may_be_self(seed)) {
      answers_.try_emplace(self_.host);
      answers_.try_emplace(seed.host);
    }
  }
  if (!sources.seed_dns.empty()) {
    seed_dns_ = net::parse_host_port(sources.seed_dns).value();
    answers_.try_emplace(seed_dns_->host);
  }
  timer_.async_wait([this, alive = std::weak_ptr(alive_)](const std::error_code&) {
    if (!alive.expired()) {
      look_up();
    }
  });
}

void SeedFinder::look_up() {
  pending_ = answers_.size();
  if (pending_ == 0) {
    looked_up();
  }
  for (const auto& one : answers_) {
    resolver_.resolve(one.first, [this, host = one.first, alive = std::weak_ptr(alive_)](
                                     const net::Resolver::Answer& answer) {
      if (alive.expired()) {
        return;
      }
      answers_[host] = answer;
      if (--pending_ == 0) {
        looked_up();
      }
    });
  }
}

void SeedFinder::looked_up() {
  const bool unknown = std::any_of(answers_.begin(), answers_.end(),
                                   [](const auto& one) { return one.second.addresses.empty(); });
  if (seed_dns_ || (unknown && !slow_)) {
    timer_.expires_after(slow_ ? kSeedsAgainAsMember : kSeedsAgain);
    timer_.async_wait([this, alive = std::weak_ptr(alive_)](const std::error_code&) {
      if (!alive.expired()) {
        look_up();
      }
    });
  }
  std::vector<std::string> seeds = seed_dns_ ? discovered_seeds() : listed_seeds();
  // An empty list would found a cluster of one.
  if (told_ != seeds && !(seed_dns_ && seeds.empty())) {
    told_ = seeds;
    found_(std::move(seeds));
  }
}

bool SeedFinder::may_be_self(const net::HostPort& seed) const {
  return seed.port == self_.port && seed != self_;
}

// A name that also stands for other machines, as that of all nodes together, is none of this one.
bool SeedFinder::is_self(const std::string& host) const {
  const net::Addresses& theirs = answers_.at(host).addresses;
  const net::Addresses& own = answers_.at(self_.host).addresses;
  const auto ours = [&](const asio::ip::address& one) {
    return std::find(own.begin(), own.end(), one) != own.end();
  };
  const auto here = [&](const asio::ip::address& one) {
    return one.is_loopback() || ours(one) || local_.contains(one);
  };
  return std::any_of(theirs.begin(), theirs.end(), ours) &&
         std::all_of(theirs.begin(), theirs.end(), here);
}

std::vector<std::string> SeedFinder::listed_seeds() const {
  std::vector<std::string> all;
  for (const net::HostPort& seed : seeds_) {
    const std::string text = (may_be_self(seed) && is_self(seed.host) ? self_ : seed).text();
    if (std::find(all.begin(), all.end(), text) == all.end()) {
      all.push_back(text);
    }
  }
  return all;
}

// A node with an address of each family counts once: under the family that all advertise. Only a
// guest can advertise a name, and it counts no nodes.
std::vector<std::string> SeedFinder::discovered_seeds() const {
  std::error_code is_name;
  const asio::ip::address own = asio::ip::make_address(self_.host, is_name);
  std::set<std::string> all;
  for (const asio::ip::address& address : answers_.at(seed_dns_->host).addresses) {
    if (is_name || address.is_v6() == own.is_v6()) {
      const std::string host = address == own ? self_.host : address.to_string();
      all.insert(net::HostPort{.host = host, .port = seed_dns_->port}.text());
    }
  }
  return {all.begin(), all.end()};
}

}  // namespace brigade::app
