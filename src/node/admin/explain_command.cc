// Explains a limit or one of its keys: peeks at the bucket, then surveys the members for the key's
// terms, the last refusal and the shares, and reads a quota's use. A shard without a leader leaves
// gaps, but is no error.
#include <algorithm>
#include <utility>

#include "bucket/counter.h"
#include "bucket/key_policy.h"
#include "bucket/limit_kind.h"
#include "node/admin/commands.h"
#include "node/admin/limit_views.h"
#include "node/admin/peeks.h"
#include "node/admin/survey_step.h"
#include "node/decide/decision_history.h"
#include "node/decide/local_limits.h"
#include "node/features/adaptive/decide/price.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

bucket::KeyTerms declared_terms(const bucket::LimitSpec& limit) {
  constexpr Duration kLong = base::seconds(1000);
  bucket::KeyTerms terms{
      .rate = limit.declared, .burst = limit.burst, .in_flight = limit.in_flight};
  if (!limit.has_tokens()) {
    terms.rate = {};
  } else if (terms.rate.period == Duration::zero()) {
    terms.rate = {.amount = limit.rate.over(kLong), .period = kLong};
  }
  return terms;
}

// `record` is null if the key has no own terms.
ExplainedTerms explained_terms(const bucket::LimitSpec& limit, std::string_view text,
                               const KeyRecord* record) {
  using Source = ExplainedTerms::Source;
  const KeyRecord key = record != nullptr ? *record : KeyRecord{.key = std::string(text)};
  std::vector<ExplainedTerms::Layer> layers{{.rule = {.terms = declared_terms(limit)}}};
  if (const bucket::Pattern* pattern = text.empty() ? nullptr : limit.match.find(text)) {
    layers.push_back({.source = Source::kPattern,
                      .rule = {.terms = limit.match.terms_of(*pattern)},
                      .pattern = pattern->text()});
  }
  if (key.declared) {
    layers.push_back({.source = Source::kKeys, .rule = {.terms = key.declared}});
  }
  for (const OverrideRule& layer : converted(key.by_hand)) {
    layers.push_back({.source = Source::kOverride, .rule = layer});
  }
  // A calendar and a next plan say nothing of what the key may spend.
  const ExplainedTerms::Layer top =
      *std::find_if(layers.rbegin(), layers.rend(), [](const auto& one) {
        return !one.rule.terms->has_only_start() && gives_terms(one.rule.layer);
      });
  const std::optional<bucket::KeyTerms> own = terms_of(key, limit);
  bucket::LimitSpec policy = own ? bucket::policy_for(*own, limit) : limit;
  policy.window_start = start_of(key).over(limit.window_start, limit.window);
  return {.source = top.source,
          .policy = std::move(policy),
          .plan = top.rule.terms->plan,
          .pattern = top.pattern,
          .by_hand = top.source == Source::kOverride ? top.rule : OverrideRule(),
          .layers = std::move(layers)};
}

// `bucket`: the answer to a peek at one token.
ExplainedLevel explained_level(const Decision& bucket, const bucket::LimitSpec& policy) {
  ExplainedLevel level;
  if (bucket.slots > 0) {
    level.slots = bucket.slots;
    level.free_slots = bucket.free_slots;
  }
  if (bucket.rate == Rate{}) {
    return level;
  }
  level.remaining = bucket.remaining;
  const bool full = bucket.remaining >= bucket.burst;
  if (policy.has_windows() || bucket.empty_in > Duration::zero()) {
    level.next_in = full ? std::nullopt : std::optional(bucket.window_left);
    // A debt takes its part of the next window.
    level.full_in =
        bucket.remaining < Tokens{} ? std::nullopt : std::optional(bucket.reset_after());
    return level;
  }
  if (!full) {
    const Tokens next = Tokens::whole(std::max<std::int64_t>(0, bucket.remaining.floor()) + 1);
    level.next_in = bucket.rate.time_for(std::min(next, bucket.burst) - bucket.remaining);
  }
  level.full_in = bucket.reset_after();
  return level;
}

// A listing leaves out a key without use, and the windows of a key that has its limit's.
KeyUsage explained_use(const UsageView& view, const bucket::LimitSpec& policy,
                       std::int64_t wall_ms) {
  KeyUsage use = view.keys.empty() ? KeyUsage{.key = {}, .window = policy.calendar().at(wall_ms)}
                                   : view.keys.front();
  if (!use.window) {
    use.window = view.window;
    use.previous_window = view.previous_window;
  }
  use.hash.reset();
  use.quota = policy.exempt ? std::nullopt : std::optional(bucket::quota_of(policy));
  return use;
}

// A spread limit as if it had one bucket. Tokens on loan between nodes are not in it.
Decision sum_of_shares(const LimitView& view) {
  Decision sum{.remaining = std::max(Tokens{}, view.pool.level),
               .burst = view.spec.burst,
               .rate = view.spec.rate};
  for (const BucketView& one : view.buckets) {
    sum.remaining = std::min(sum.burst, sum.remaining + one.report.level);
  }
  if (view.adapt && view.spec.adapts_rate()) {
    show_in_costs(sum, view.adapt->lowest.limit / view.spec.rate.as_double());
  }
  sum.verdict = sum.remaining >= Tokens::whole(1) ? Verdict::kAdmitted : Verdict::kRefused;
  return sum;
}

class ExplainCommand final : public SurveyingCommand {
 public:
  ExplainCommand(AdminContext& context, Explain request)
      : SurveyingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    ticket_ = ticket;
    clock_ = {.read_ms = request_.wall_ms, .read_at = now.slow};
    const bucket::LimitSpec* const spec = context_.declared(request_.limit);
    if (spec == nullptr && request_.limit == bucket::kThrottleName) {
      start_survey(now);
      return std::nullopt;
    }
    if (spec == nullptr ||
        (!request_.key.empty() && !spec->has_tenants() && !spec->has_ceilings())) {
      if (auto mistake = mistake_in_key(request_.limit, spec)) {
        return mistake;
      }
    }
    spec_ = *spec;
    if (has_one_bucket() && !is_spread()) {
      start_peek(Tokens::whole(1), now);
    } else {
      start_survey(now);
    }
    return std::nullopt;
  }

  void on_usage_reply(const UsageReply& reply) override {
    if (usage_) {
      usage_->on_usage_reply(reply);
      timer_.wake_by(usage_->next_deadline());
    }
  }

  std::optional<AdminReply> result(Instant now) override {
    if (usage_) {
      return with_use(now);
    }
    if (peek_ == 0) {
      return SurveyingCommand::result(now);
    }
    timer_.poll(now);
    std::optional<Decision> answer = context_.peeks.take(peek_);
    if (!answer) {
      return std::nullopt;
    }
    peek_ = 0;
    bucket_ = std::move(answer);
    if (peek_has_cost_ &&
        (bucket_->why() == Reason::kBanned || bucket_->why() == Reason::kPaused)) {
      start_peek({}, now);  // without a cost, the wait is only the ban's
    } else if (!peek_has_cost_ && bucket_->why() == Reason::kNone) {
      start_peek(Tokens::whole(1), now);  // the ban has just ended, and the bucket may be empty
    } else {
      start_survey(now);
    }
    return std::nullopt;
  }

 private:
  // A shard that has just answered the peek has a leader, though it may be handing over.
  [[nodiscard]] bool needs_leader(ShardId shard) const override {
    return bucket_ && bucket_->why() != Reason::kUnavailable &&
           shard == KeySpace(request_.limit).home(bucket_key(), context_.shards());
  }

  [[nodiscard]] bool has_one_bucket() const {
    return spec_->per_key ? !request_.key.empty() : !spec_->has_only_ceilings();
  }
  [[nodiscard]] bool is_spread() const { return bucket::has_shares(bucket::kind_of(*spec_)); }
  [[nodiscard]] KeyHash bucket_key() const {
    const KeySpace keys(request_.limit, context_.node.config.key_seed);
    return keys.hash(spec_->per_key ? request_.key : "");
  }

  void start_peek(Tokens cost, Instant now) {
    peek_ = context_.peeks.start(
        {.limit = request_.limit, .key = request_.key, .cost = cost, .remote = true}, now);
    peek_has_cost_ = cost > Tokens{};
    timer_.wake_at = now.slow;
  }

  void start_survey(Instant now) {
    SurveyRequest survey{.ticket = ticket_, .partial = true, .limits = {request_.limit}};
    survey.explain = request_.limit;
    survey.explain_key = DecisionHistory::id_of(base::HashedName(request_.limit), request_.key);
    if (spec_ && has_one_bucket()) {
      survey.keys = spec_->per_key;
      survey.only = {.limit = request_.limit, .key = bucket_key()};
    }
    survey_.start(std::move(survey), now);
  }

  std::optional<AdminReply> surveyed(Instant now) override {
    Explanation out{.limit = request_.limit, .key = request_.key, .as_of_ms = clock_.ms_at(now)};
    add_last_refusal(out);
    if (!spec_) {
      return out;
    }
    out.view = view_of_limit();
    add_pin(out);
    if (!has_one_bucket()) {
      out.terms = explained_terms(*spec_, {}, nullptr);
      out.refusing = spec_->blocked() ? Reason::kBlocked : Reason::kNone;
      return out;
    }
    const ShardId shard = KeySpace(request_.limit).home(bucket_key(), context_.shards());
    out.shard = shard.value();
    const SurveyReply* const leader = find_leader(shard, out.leader);
    if (leader != nullptr || !spec_->per_key) {
      out.terms = explained_terms(*spec_, spec_->per_key ? request_.key : "", key_record(leader));
    }
    if (is_spread() && out.view) {
      add_shares(leader, out);
      bucket_ = sum_of_shares(*out.view);
    }
    add_level(out);
    if (out.level && leader != nullptr) {
      add_purse(leader->explained.purse, out);
      out.advances = leader->explained.advances;
    }
    return leader != nullptr && spec_->has_windows() ? read_use(std::move(out), now) : out;
  }

  std::optional<AdminReply> read_use(Explanation out, Instant now) {
    constexpr Duration kUsePatience = base::seconds(2);
    ListUsage request{.limit = request_.limit, .wall_ms = out.as_of_ms};
    request.key = spec_->per_key ? request_.key : "";
    usage_ = make_window_usage(context_, request);
    if (usage_->start(ticket_, now)) {
      return out;
    }
    without_use_ = std::move(out);
    timer_.start(kUsePatience, now);
    return std::nullopt;
  }

  std::optional<AdminReply> with_use(Instant now) {
    const std::optional<AdminReply> reply = usage_->result(now);
    if (!reply && !timer_.expired(now)) {
      timer_.wake_at = usage_->next_deadline();
      return std::nullopt;
    }
    Explanation out = std::move(without_use_);
    if (const auto* const view = reply ? std::get_if<UsageView>(&*reply) : nullptr) {
      out.use = explained_use(*view, out.terms->policy, out.as_of_ms);
      out.use->key = spec_->per_key ? request_.key : "";
    }
    return out;
  }

  // Nullopt: the limit was deleted meanwhile.
  [[nodiscard]] std::optional<LimitView> view_of_limit() const {
    LimitViews views(context_.node.members, survey_.replies(),
                     ChosenLimits{.names = {request_.limit}, .total = 1});
    std::size_t unbounded = SIZE_MAX;
    views.build(context_.limits.configs(), unbounded);
    StatusView status;
    views.move_to(status);
    return status.limits.empty() ? std::nullopt : std::optional(std::move(status.limits.front()));
  }

  // Of two members that believe to lead the shard, the one with the later term does.
  const SurveyReply* find_leader(ShardId shard, std::string& name) const {
    const SurveyReply* leader = nullptr;
    std::uint64_t term = 0;
    for (const auto& [id, survey] : survey_.replies()) {
      for (const ReplicaReport& replica : survey.replicas) {
        if (replica.shard == shard && replica.leads && replica.term >= term) {
          leader = &survey;
          term = replica.term;
          name = context_.node.members.name_of(id);
        }
      }
    }
    return leader;
  }

  [[nodiscard]] const KeyRecord* key_record(const SurveyReply* leader) const {
    return leader == nullptr || leader->keys.empty() ? nullptr : &leader->keys.front();
  }

  void add_last_refusal(Explanation& out) const {
    const Members& members = context_.node.members;
    const auto before = [&](Duration age) { return out.as_of_ms - age / base::milliseconds(1); };
    Duration youngest = Duration::max();
    for (const auto& [id, survey] : survey_.replies()) {
      const ExplainReport& report = survey.explained;
      if (!report.answered) {
        continue;
      }
      out.refusals_since_ms = std::max(out.refusals_since_ms, before(report.sees_back));
      if (report.last.reason != Reason::kNone && report.last.ago < youngest) {
        youngest = report.last.ago;
        out.last_refusal = report.last;
        out.refused_by = members.name_of(id);
      }
    }
    out.silent_nodes = members_without(
        members, survey_.replies(), [](const SurveyReply& one) { return one.explained.answered; });
  }

  void add_pin(Explanation& out) const {
    for (const auto& [id, survey] : survey_.replies()) {
      for (const SetOverride& one : survey.overrides) {
        if (one.limit == request_.limit && !one.node) {
          out.pin = one.rule;
        }
      }
    }
  }

  void add_shares(const SurveyReply* leader, Explanation& out) const {
    const Members& members = context_.node.members;
    const SurveyReply no_reply;
    const SurveyReply& plan = leader != nullptr ? *leader : no_reply;
    for (const auto& [node, report, lent_to] : out.view->buckets) {
      ExplainedShare& share = out.shares.emplace_back(ExplainedShare{.node = node,
                                                                     .size = report.size,
                                                                     .rate = report.rate,
                                                                     .level = report.level,
                                                                     .offered = report.offered});
      add_load_and_resize(share);
      for (const PlannedShare& planned : plan.explained.shares) {
        if (members.name_of(planned.node) == node) {
          share.planned = planned;
        }
      }
      for (const SetOverride& one : plan.overrides) {
        if (one.limit == request_.limit && one.node && members.name_of(one.node) == node) {
          share.by_hand = one.rule;
        }
      }
    }
  }

  // Leaders rotate, so any member may have made the last resize.
  void add_load_and_resize(ExplainedShare& share) const {
    const Members& members = context_.node.members;
    const NodeId node = members.named(share.node);
    if (node == members.self().id) {
      share.load = context_.load;
    } else if (const NodeDigest* const digest = members.digest(node)) {
      share.load = digest->load;
    }
    for (const auto& [id, survey] : survey_.replies()) {
      for (const ShareResize& one : survey.explained.resizes) {
        if (one.node == node && (!share.resize || one.ago < share.resize->ago)) {
          share.resize = one;
        }
      }
    }
  }

  void add_level(Explanation& out) const {
    const bool decided = bucket_ && (bucket_->admitted() || bucket_->refused() ||
                                     bucket_->verdict == Verdict::kNever);
    out.refusing = decided && out.terms ? bucket_->why() : Reason::kUnavailable;
    out.drained = bucket_ && bucket_->verdict == Verdict::kDraining;
    const bool is_banned = out.refusing == Reason::kBanned || out.refusing == Reason::kPaused;
    if (is_banned && bucket_->ban_left > Duration::zero()) {
      out.ban_left = bucket_->ban_left;
    }
    if (out.refusing == Reason::kUnavailable || is_banned || out.refusing == Reason::kBlocked ||
        out.terms->policy.exempt) {
      return;
    }
    const bucket::LimitSpec& policy = out.terms->policy;
    out.level = explained_level(*bucket_, policy);
    if (policy.has_windows()) {
      out.level->window_left =
          base::milliseconds(policy.calendar().at(out.as_of_ms).ends_ms - out.as_of_ms);
    }
  }

  // With credit or overage, what is left does not tell whether the quota is whole.
  static void add_purse(const bucket::Purse& purse, Explanation& out) {
    const bucket::LimitSpec& policy = out.terms->policy;
    if (purse.room(policy.overage) > Tokens{} || purse.drawn != bucket::Drawn()) {
      out.level->purse = purse;
      out.level->next_in = out.level->full_in = std::nullopt;
    }
  }

  Explain request_;
  Ticket ticket_ = 0;
  WallClock clock_;
  std::optional<bucket::LimitSpec> spec_;  // as it was at the start; none for CL.THROTTLE
  bool peek_has_cost_ = false;
  Ticket peek_ = 0;                 // not 0 while a peek is awaited
  std::optional<Decision> bucket_;  // what a request would be told
  CommandPtr usage_;                // the last step, for a quota
  Explanation without_use_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const Explain& request) {
  return std::make_unique<ExplainCommand>(context, request);
}

}  // namespace brigade::node
