#include "api/socket/connection_limiter.h"

#include <algorithm>
#include <string>

#include "bucket/address_key.h"

namespace brigade::api {
namespace {

// Whom the bound per address counts as one: an IPv6 client has a whole network to choose from.
asio::ip::address counted_as(const asio::ip::address& address) {
  std::string key;
  if (address.is_v4() || !bucket::address_key(address.to_string(), key)) {
    return address;
  }
  return asio::ip::make_address(key.substr(0, key.find('/')));
}

}  // namespace

asio::ip::address plain_address(const asio::ip::address& address) {
  if (address.is_v6() && address.to_v6().is_v4_mapped()) {
    return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
  }
  return address;
}

ConnectionLimiter::ConnectionLimiter(const ConnectionLimits& limits)
    : reserved_max_(std::min(limits.reserved, limits.all / 8)), idle_(limits.idle) {
  ordinary_max_ = limits.all - reserved_max_;
  per_address_max_ = limits.per_address != 0 ? limits.per_address : (ordinary_max_ + 1) / 2;
}

ConnectionLimiter::Place ConnectionLimiter::make_room(const asio::ip::address& address,
                                                      bool may_use_reserved, TimePoint now) {
  const auto same = by_address_.find(counted_as(address));
  const bool address_is_full = same != by_address_.end() && same->second.size() >= per_address_max_;
  if (address_is_full ? close_idle(same->second, now)
                      : ordinary_.size() < ordinary_max_ || close_idle(ordinary_, now)) {
    return Place::kOrdinary;
  }
  const bool has_reserved = may_use_reserved && reserved_max_ > 0 &&
                            (reserved_.size() < reserved_max_ || close_idle(reserved_, now));
  return has_reserved ? Place::kReserved : Place::kNone;
}

// Ranks are as old as the last look at a connection: those that were used since are ranked anew
// until the first one is right. That is at most once per `idle_` for each, however many connect.
bool ConnectionLimiter::close_idle(const Ranking& ranking, TimePoint now) {
  while (!ranking.empty()) {
    const auto [asked, accepted, connection] = *ranking.begin();
    if (asked && now - *asked < idle_) {
      return false;
    }
    const auto last = connection->last_request(now);
    if (last == asked) {
      connection->close();
      return true;
    }
    Entry& entry = entries_.at(connection);
    erase(entry);
    entry.rank = {last, accepted, connection};
    insert(entry);
  }
  return false;
}

void ConnectionLimiter::add(ClientConnection& connection, const asio::ip::address& address,
                            Place place, TimePoint now) {
  const Entry entry{
      .rank = {std::nullopt, now, &connection}, .place = place, .address = counted_as(address)};
  entries_.emplace(&connection, entry);
  insert(entry);
}

void ConnectionLimiter::remove(ClientConnection& connection) {
  const auto found = entries_.find(&connection);
  if (found != entries_.end()) {
    const Entry entry = found->second;
    erase(entry);
    entries_.erase(found);
    if (entry.place == Place::kOrdinary && by_address_.at(entry.address).empty()) {
      by_address_.erase(entry.address);
    }
  }
}

void ConnectionLimiter::insert(const Entry& entry) {
  if (entry.place == Place::kReserved) {
    reserved_.insert(entry.rank);
  } else {
    ordinary_.insert(entry.rank);
    by_address_[entry.address].insert(entry.rank);
  }
}

void ConnectionLimiter::erase(const Entry& entry) {
  if (entry.place == Place::kReserved) {
    reserved_.erase(entry.rank);
    return;
  }
  ordinary_.erase(entry.rank);
  by_address_.at(entry.address).erase(entry.rank);
}

}  // namespace brigade::api
