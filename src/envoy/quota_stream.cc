#include "envoy/quota_stream.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "bucket/limit_kind.h"
#include "envoy/utf8.h"

namespace brigade::envoy {
namespace {

using Kind = node::AssignmentReply::Kind;

// Envoy refills steadily, by whole seconds of the interval and whole tokens: of this, a token in
// 100 seconds is the slowest.
constexpr std::int64_t kFillIntervalS = 100;
// How long what is no part of a limit holds.
constexpr std::int64_t kRuleLastsS = 15;
// What nobody has used for so long is dropped, here and there: its next request reports it anew.
constexpr base::Duration kIdleFor = base::seconds(60);
constexpr std::uint64_t kUsageMax = 1'000'000'000;  // in one report

// What a bucket of this name takes, about.
std::size_t bytes_of(const std::string& text) {
  return 256 + 2 * text.size();
}

std::uint32_t as_number(node::Tokens amount) {
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(amount.floor(), 0, std::numeric_limits<std::uint32_t>::max()));
}

node::Tokens as_tokens(std::uint64_t hits) {
  return node::Tokens::whole(static_cast<std::int64_t>(std::min(hits, kUsageMax)));
}

// Envoy cuts parts of a second off, which would make every rate too high. Zero stays zero: nothing
// was measured.
base::Duration likely_elapsed(const QuotaUsage& usage) {
  const bool cut = usage.elapsed > base::Duration::zero() &&
                   usage.elapsed % base::seconds(1) == base::Duration::zero();
  return usage.elapsed + base::milliseconds(cut ? 500 : 0);
}

QuotaAction as_action(const BucketName& name, const node::AssignmentReply& reply) {
  return {.bucket = name,
          .kind = QuotaAction::Kind::kTokenBucket,
          .lasts_s = reply.lasts / base::seconds(1),
          .max_tokens = as_number(reply.assignment.size),
          .tokens_per_fill = as_number(reply.assignment.rate.over(base::seconds(kFillIntervalS))),
          .fill_interval_s = kFillIntervalS};
}

// One that can be kept.
bool has_name(const QuotaUsage& usage) {
  std::size_t size = 0;
  for (const Entry& entry : usage.bucket) {
    size += entry.key.size() + entry.value.size();
  }
  return !usage.bucket.empty() && usage.bucket.size() <= QuotaStream::kEntriesMax &&
         size <= QuotaStream::kNameMax;
}

// Envoy would drop a whole answer that repeats another name.
bool has_utf8_name(const QuotaUsage& usage) {
  return std::all_of(usage.bucket.begin(), usage.bucket.end(),
                     [](const Entry& entry) { return is_utf8(entry.key) && is_utf8(entry.value); });
}

BucketName name_of(const QuotaUsage& usage) {
  BucketName name;
  for (const Entry& entry : usage.bucket) {
    name.emplace_back(entry.key, entry.value);
  }
  return name;
}

// Envoy may write the entries of one name in any order.
BucketName sorted_name_of(const QuotaUsage& usage) {
  BucketName name = name_of(usage);
  std::sort(name.begin(), name.end());
  return name;
}

std::string text_of(const BucketName& name) {
  std::vector<std::string_view> texts;
  for (const auto& [key, value] : name) {
    texts.insert(texts.end(), {key, value});
  }
  return joined(texts);
}

}  // namespace

QuotaStream::~QuotaStream() {
  for (auto& [text, bucket] : buckets_) {
    leave(bucket);
  }
}

void QuotaStream::leave(Bucket& bucket) {
  if (!bucket.limit.empty()) {
    service_.decisions().end_assignment(bucket.limit, bucket.proxy);
    bucket.limit.clear();
  }
}

QuotaStream::Buckets::iterator QuotaStream::keep(const QuotaUsage& usage, const RuleLimit* limit,
                                                 base::TimePoint now) {
  const bool spread =
      limit != nullptr && limit->spec && bucket::has_shares(bucket::kind_of(*limit->spec));
  std::size_t& kept = kept_.at(spread ? 1 : 0);
  if (kept >= kBucketsMax) {
    return buckets_.end();
  }
  ++kept;
  BucketName name = sorted_name_of(usage);
  std::string text = text_of(name);
  held_ += bytes_of(text);
  Bucket bucket{.name = std::move(name), .limit = {}, .used_at = now, .spread = spread};
  return buckets_.emplace(std::move(text), std::move(bucket)).first;
}

std::optional<const RuleLimit*> QuotaStream::match(const QuotaUsage& usage,
                                                   MatchBudget& budget) const {
  if (usage.bucket.size() > kEntriesMax) {
    return std::nullopt;
  }
  const std::size_t before = budget.taken();
  const RuleLimit* const limit =
      service_.rules()->match_any_order(domain_, usage.bucket, budget).limit;
  return budget.is_exceeded() && budget.taken() != before ? std::nullopt : std::optional(limit);
}

void QuotaStream::use_domain(std::string_view domain) {
  if (!domain.empty() && domain.size() <= kNameMax && domain != domain_) {
    domain_ = domain;
    for (auto& [text, bucket] : buckets_) {
      bucket.rules_number = 0;
    }
  }
}

bool QuotaStream::lets_all_pass(const RuleLimit* limit) const {
  return limit == nullptr || limit->unlimited || limit->shadow || service_.options().shadow;
}

// Without an answer Envoy would go by its own fallback, which lets everything pass unless it is
// set. It tells of each bucket until it is told to drop it.
QuotaAction QuotaStream::answer_unkept(const QuotaUsage& usage, const RuleLimit* limit,
                                       bool matched) {
  QuotaAction action{.bucket = name_of(usage), .kind = QuotaAction::Kind::kAbandon};
  if (usage.allowed == 0 && usage.denied == 0) {
    return action;
  }
  const bool passes = matched ? lets_all_pass(limit) : service_.options().shadow;
  if (!passes) {
    service_.note_too_large(
        "its quota bucket refuses everything: the name has more than 1024 bytes or 8 entries, "
        "that Envoy has more than 1000 such buckets, or its report is too long for the rules with "
        "`*`");
  }
  action.kind = passes ? QuotaAction::Kind::kAllowAll : QuotaAction::Kind::kDenyAll;
  action.lasts_s = kRuleLastsS;
  return action;
}

void QuotaStream::answer(Bucket& bucket, const RuleLimit* limit, const QuotaUsage& usage,
                         std::vector<QuotaAction>& actions) {
  const bool free = lets_all_pass(limit);
  if (limit != nullptr) {
    service_.count(*limit, std::min(usage.allowed, kUsageMax), std::min(usage.denied, kUsageMax));
  }
  const std::string wanted = free || !limit->spec ? std::string() : limit->spec->name;
  if (bucket.limit != wanted) {
    leave(bucket);
    bucket.limit = wanted;
    bucket.proxy = service_.new_proxy();
  }
  QuotaAction action{.bucket = bucket.name,
                     .kind = free ? QuotaAction::Kind::kAllowAll : QuotaAction::Kind::kDenyAll,
                     .lasts_s = kRuleLastsS};
  // What passed freely is no assignment of another node.
  const bool passed = std::exchange(bucket.passes, false);
  if (!wanted.empty()) {
    const auto reply = service_.decisions().assign(
        {.limit = wanted,
         .proxy = bucket.proxy,
         .usage = node::ProxyUsage{.admitted = as_tokens(usage.allowed),
                                   .refused = as_tokens(usage.denied),
                                   .elapsed = passed ? base::Duration(0) : likely_elapsed(usage)}});
    if (reply.kind == Kind::kAssigned) {
      action = as_action(bucket.name, reply);
    } else if (reply.kind == Kind::kUnknown) {
      return service_.declare_again();
    } else if (reply.kind != Kind::kNotOffered) {
      return;
    } else {
      leave(bucket);  // Envoy forgets what it had
    }
  }
  bucket.passes = action.kind == QuotaAction::Kind::kAllowAll;
  actions.push_back(std::move(action));
}

std::vector<QuotaAction> QuotaStream::report(const QuotaReports& reports, base::TimePoint now,
                                             bool short_of_memory) {
  service_.count_report();
  std::vector<QuotaAction> actions;
  use_domain(reports.domain);
  MatchBudget budget;
  for (const QuotaUsage& usage : reports.usages) {
    if (service_.rules() == nullptr || usage.bucket.empty()) {
      continue;
    }
    const bool used = usage.allowed > 0 || usage.denied > 0;
    if (!has_utf8_name(usage) || (short_of_memory && !has_name(usage))) {
      if (used) {
        service_.note_too_large(
            "no assignment can be sent for its quota bucket: the name is not UTF-8, or is long "
            "while memory is short. Envoy goes by no_assignment_behavior");
      }
      continue;
    }
    auto found = has_name(usage) ? buckets_.find(text_of(sorted_name_of(usage))) : buckets_.end();
    // A kept bucket is matched once, so that many of them never use up the budget.
    const auto matched =
        found != buckets_.end() && found->second.rules_number == service_.rules_number()
            ? std::optional(found->second.rule)
            : match(usage, budget);
    const RuleLimit* const limit = matched.value_or(nullptr);
    if (matched && found == buckets_.end() && has_name(usage)) {
      found = keep(usage, limit, now);
    }
    if (!matched || found == buckets_.end()) {
      actions.push_back(answer_unkept(usage, limit, matched.has_value()));
      continue;
    }
    Bucket& bucket = found->second;
    bucket.rule = limit;
    bucket.rules_number = service_.rules_number();
    if (used) {
      bucket.used_at = now;
    }
    if (now - bucket.used_at < kIdleFor) {
      answer(bucket, limit, usage, actions);
      continue;
    }
    leave(bucket);
    actions.push_back({.bucket = bucket.name, .kind = QuotaAction::Kind::kAbandon});
    --kept_.at(bucket.spread ? 1 : 0);
    held_ -= bytes_of(found->first);
    buckets_.erase(found);
  }
  return actions;
}

std::vector<QuotaAction> QuotaStream::news() {
  std::vector<QuotaAction> actions;
  for (const auto& [text, bucket] : buckets_) {
    if (bucket.limit.empty()) {
      continue;
    }
    const auto reply = service_.decisions().assign(
        {.limit = bucket.limit, .proxy = bucket.proxy, .usage = std::nullopt});
    if (reply.kind == Kind::kAssigned) {
      actions.push_back(as_action(bucket.name, reply));
    }
  }
  return actions;
}

}  // namespace brigade::envoy
