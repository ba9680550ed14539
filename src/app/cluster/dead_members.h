// Lets a member count as left once it has been dead for --replace-after and votes in no shard
// (protocol 8.1). Nobody dials it from then on. If it was only cut off, it comes back by itself.
//
// Threads: single-threaded (the loop's).
#pragma once

#include "api/admin_service.h"
#include "base/time.h"

namespace brigade::app {

class Membership;

class DeadMembers {
 public:
  // Requires: both outlive this.
  DeadMembers(Membership& membership, api::AdminService& admin, base::Duration replace_after)
      : membership_(membership), admin_(admin), replace_after_(replace_after) {}

  // Call about once a second.
  void follow(base::TimePoint now);

 private:
  Membership& membership_;
  api::AdminService& admin_;
  base::Duration replace_after_;
  base::TimePoint next_look_{};
};

}  // namespace brigade::app
