// One limit that decides the requests of a log, in the log's time, with the buckets, calendars and
// ban counters that nodes use. It is an ideal owner: it never crashes, and its clock never drifts.
// caveats.h names what it leaves out.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <vector>

#include "bucket/key_buckets.h"
#include "bucket/limit_spec.h"
#include "bucket/refusal_counter.h"
#include "bucket/sliding_log.h"
#include "cli/simulate/traffic.h"
#include "node/types/reason.h"

namespace brigade::simulate {

using node::Reason;

// Requests must come in the order of their times. Reason::kNone means admitted.
class TrialLimit {
 public:
  // All buckets begin full. Requires: both outlive this; the limit is valid, and has tokens.
  TrialLimit(const Traffic& traffic, const bucket::LimitSpec& spec);

  // Takes the request's tokens if it is admitted.
  Reason decide(const Request& request);

  // The two halves of decide(). check() takes no tokens, but counts a refusal towards a ban.
  Reason check(const Request& request);
  // Requires: check() has just admitted this request.
  void spend(const Request& request);

 private:
  // The buckets of all keys that have the same terms.
  struct Group {
    explicit Group(bucket::LimitSpec terms);

    bucket::LimitSpec policy;
    bucket::KeyBuckets buckets;
  };

  void group_keys();
  Group& group_of(const Request& request);
  [[nodiscard]] const base::KeyHash& bucket_of(const Request& request) const;
  void begin_windows(const Request& request);
  [[nodiscard]] Reason check_tokens(const Group& group, const Request& request) const;
  // Counts a refusal outside a ban. Returns whether the key is banned afterwards.
  bool check_ban(const Request& request, bool is_refused);

  const Traffic* traffic_;
  const bucket::LimitSpec* spec_;
  std::vector<Group> groups_;                // the first has the limit's own terms
  std::vector<std::uint32_t> group_by_key_;  // empty if no key can have other terms
  std::int64_t window_ends_ms_ = 0;
  bucket::RefusalCounter refusals_;
  struct Ban {
    base::TimePoint ends;
    base::Duration length;
  };
  std::unordered_map<std::uint32_t, Ban> bans_;  // each key's latest
  std::unordered_map<base::KeyHash, bucket::SlidingLog, base::KeyHashed> sliding_logs_;
};

}  // namespace brigade::simulate
