// One stream of Envoy's quota service: an Envoy reports what went through its buckets, and is told
// what it may admit by itself.
//
// Threads: single-threaded (the loop's). Limits: kBucketsMax that may have a part of a limit, as
// many others, and kNameMax for each one's name. A bucket beyond these is told to refuse everything
// if a limit applies to it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "envoy/quota_messages.h"
#include "envoy/rate_limit_service.h"

namespace brigade::envoy {

class QuotaStream {
 public:
  static constexpr std::size_t kBucketsMax = 1000;
  static constexpr std::size_t kNameMax = 1024;  // bytes of keys and values
  static constexpr std::size_t kEntriesMax = 8;

  // Requires: `service` outlives this.
  explicit QuotaStream(RateLimitService& service) : service_(service) {}
  ~QuotaStream();
  QuotaStream(const QuotaStream&) = delete;
  QuotaStream& operator=(const QuotaStream&) = delete;

  // The answers to a report; they must be sent at once. An answer repeats its bucket's name, so
  // long names get none while memory is short.
  std::vector<QuotaAction> report(const QuotaReports& reports, base::TimePoint now,
                                  bool short_of_memory = false);
  // What has changed since.
  std::vector<QuotaAction> news();
  // Memory for its buckets, in bytes.
  [[nodiscard]] std::size_t held() const { return held_; }

 private:
  struct Bucket {
    BucketName name;
    std::string limit;  // that is assigned; empty: none
    node::ProxyId proxy = 0;
    base::TimePoint used_at;
    bool passes = false;  // it was told last that everything may pass
    bool spread = false;  // its limit could be assigned when it came
    const RuleLimit* rule = nullptr;
    std::uint64_t rules_number = 0;  // of the rules that `rule` was found in; 0: none
  };
  using Buckets = std::map<std::string, Bucket>;

  // The end: it is one too many. Requires: has_name(), and it is not kept yet.
  Buckets::iterator keep(const QuotaUsage& usage, const RuleLimit* limit, base::TimePoint now);
  // Nullopt: the name has too many entries, or the budget does not suffice.
  std::optional<const RuleLimit*> match(const QuotaUsage& usage, MatchBudget& budget) const;
  void use_domain(std::string_view domain);
  // The answer for a bucket that is not kept.
  QuotaAction answer_unkept(const QuotaUsage& usage, const RuleLimit* limit, bool matched);
  [[nodiscard]] bool lets_all_pass(const RuleLimit* limit) const;
  void leave(Bucket& bucket);
  void answer(Bucket& bucket, const RuleLimit* limit, const QuotaUsage& usage,
              std::vector<QuotaAction>& actions);

  RateLimitService& service_;
  std::string domain_;  // told with the first report, at least
  Buckets buckets_;     // by the text of their names
  // By Bucket::spread: values that visitors make up must not crowd out the assignments.
  std::array<std::size_t, 2> kept_{};
  std::size_t held_ = 0;
};

}  // namespace brigade::envoy
