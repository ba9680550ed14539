// A proxy that admits by itself what a node has assigned to it, as Envoy does with its quota
// service.
#pragma once

#include <deque>
#include <string>

#include "bucket/token_bucket.h"
#include "node/types/assignment.h"
#include "node/types/ledger.h"

namespace brigade::sim {

using base::Duration;
using base::TimePoint;
using base::Tokens;

struct Proxy {
  // On its way to it: in order, as on a connection.
  struct AssignmentInFlight {
    node::Assignment what;
    node::Account account;
    TimePoint at;
  };

  std::string limit;
  double per_second = 0;
  TimePoint until;
  Duration reports_every;
  std::int64_t ppm = 0;  // of its clock, against true time
  std::size_t machine = 0;
  std::uint64_t life = 0;  // of that machine's process, when it was connected
  node::ProxyId id = 0;    // there
  std::deque<AssignmentInFlight> coming;
  // What it has. Its bucket goes by its own clock.
  node::Assignment has;
  node::Account account;
  bucket::TokenBucket bucket;
  TimePoint ends;  // by true time
  node::ProxyUsage usage;
  TimePoint reported;

  [[nodiscard]] TimePoint clock(TimePoint truth) const {
    const std::int64_t ns = truth.time_since_epoch().count();
    return TimePoint(Duration(ns + ns * ppm / 1'000'000));
  }
  [[nodiscard]] Tokens level(TimePoint now) const {
    bucket::TokenBucket copy = bucket;
    copy.mint(clock(now));
    return now < ends ? copy.level() : Tokens{};
  }
  // The level of a bucket that had `level` of `has` and gets `next`: as in Envoy, the same fraction
  // of it stays full.
  [[nodiscard]] static Tokens refitted(const node::Assignment& has, Tokens level,
                                       const node::Assignment& next) {
    return has.size > Tokens{} ? next.size.scaled(level.micro(), has.size.micro()) : next.size;
  }
};

}  // namespace brigade::sim
