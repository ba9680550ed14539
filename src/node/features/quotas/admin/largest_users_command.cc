// `brigade usage` for a limit without windows: adds up the members' sketches of their largest
// users.
#include <algorithm>
#include <cmath>
#include <utility>

#include "node/admin/commands.h"
#include "node/admin/survey_step.h"
#include "node/decide/decision_history.h"
#include "node/features/quotas/decide/largest_users.h"

namespace brigade::node {
namespace {

Tokens estimated_tokens(double tokens) {
  const double most = Tokens::micro(Tokens::kMaxMicro).as_double();
  return tokens >= most ? Tokens::micro(Tokens::kMaxMicro)
                        : Tokens::micro(std::llround(tokens * Tokens::kMicro));
}

// Rounded up to a whole token.
std::string error_text(double tokens) {
  return std::to_string(estimated_tokens(std::ceil(tokens)).floor());
}

std::string names_text(std::vector<std::string> names) {
  constexpr std::size_t kNamed = 5;
  std::sort(names.begin(), names.end());
  if (const std::size_t count = names.size(); count > kNamed) {
    names.resize(kNamed);
    names.back() += " and " + std::to_string(count - kNamed) + " more";
  }
  std::string text;
  for (const std::string& name : names) {
    text += (text.empty() ? "" : ", ") + name;
  }
  return text;
}

class LargestUsersCommand final : public SurveyingCommand {
 public:
  LargestUsersCommand(AdminContext& context, ListUsage request)
      : SurveyingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    const bucket::LimitSpec* const spec = context_.declared(request_.limit);
    const bool has_keys =
        spec != nullptr ? spec->has_tenants() : request_.limit == bucket::kThrottleName;
    if (auto mistake = has_keys ? std::nullopt : mistake_in_key(request_.limit, spec)) {
      return mistake;
    }
    if (request_.over) {
      return Refusal::bad_request("over: " + request_.limit + " has no `window`, so no quota");
    }
    if (!request_.cursor.empty()) {
      return Refusal::bad_request("cursor: " + request_.limit +
                                  " has no windows, and its largest users are all on one page");
    }
    SurveyRequest survey{.ticket = ticket, .partial = true};
    survey.users = request_.limit;
    survey.users_since_ms = LargestUsers::counted_since(request_.wall_ms);
    survey_.start(std::move(survey), now);
    return std::nullopt;
  }

 private:
  std::optional<AdminReply> surveyed(Instant now) override {
    UsageView view{.limit = request_.limit, .source = UsageView::Source::kSketch};
    view.window.begins_ms = LargestUsers::counted_since(request_.wall_ms);
    view.window.ends_ms = request_.wall_ms;
    add_gaps(view, now);
    std::vector<UsersReport> reports;
    for (auto& [id, survey] : survey_.take_replies()) {
      if (request_.matches) {
        std::erase_if(survey.users.keys,
                      [&](const KeyCount& one) { return !request_.matches(one.key); });
      }
      if (!request_.key.empty()) {
        const auto asked = DecisionHistory::id_of(base::HashedName(request_.limit), request_.key);
        const KeySpace keys(request_.limit, context_.node.config.key_seed);
        std::erase_if(survey.users.keys, [&](const KeyCount& one) {
          return one.id != asked && keys.hash(one.key) != keys.hash(request_.key);
        });
      }
      reports.push_back(std::move(survey.users));
    }
    const UsersReport sum =
        LargestUsers::merged(reports, request_.top > 0 ? request_.top : ListUsage::kTopMax);
    for (const KeyCount& one : sum.keys) {
      const double error =
          one.at_most - one.at_least + bucket::CostSampler::error_of(one.at_most, sum.step);
      view.keys.push_back({.key = one.key,
                           .used = estimated_tokens(one.at_least),
                           .error = estimated_tokens(error),
                           .cut = one.cut});
    }
    add_estimates(reports, sum, view);
    return view;
  }

  // Notes the admissions that no sketch has.
  void add_gaps(UsageView& view, Instant now) const {
    const Members& members = context_.node.members;
    std::vector<std::string> crowded;
    std::vector<std::string> started;
    const Duration span = base::milliseconds(view.window.ends_ms - view.window.begins_ms);
    for (const auto& [id, survey] : survey_.replies()) {
      if (survey.users.crowded) {
        crowded.push_back(members.name_of(id));
      }
      if (survey.users.answered && survey.users.uptime < span) {
        started.push_back(members.name_of(id));
      }
    }
    const auto note = [&](const std::string& before, const std::vector<std::string>& names,
                          const std::string& after) {
      if (!names.empty()) {
        view.exact = false;
        view.notes.push_back(before + names_text(names) + after);
      }
    };
    note("Requests to ",
         members_without(members, survey_.replies(),
                         [](const SurveyReply& one) { return one.users.answered; }),
         " are missing: no answer.");
    note("Requests to ", crowded,
         " are missing: a node counts the keys of at most " +
             std::to_string(LargestUsers::kLimitsMax) + " limits.");
    note("Counts are kept in memory, so requests from before the start of ", started,
         " are missing.");
    if (members.last_left_at() > now.slow - span) {
      view.exact = false;
      view.notes.emplace_back("Requests to nodes that have stopped or left are missing.");
    }
  }

  void add_estimates(const std::vector<UsersReport>& reports, const UsersReport& sum,
                     UsageView& view) const {
    const bool evicted =
        std::ranges::any_of(reports, [](const UsersReport& one) { return one.others > 0; });
    if (sum.step > 0) {
      view.notes.push_back("A node admitted more than " +
                           std::to_string(bucket::CostSampler::kExactPerSecond) +
                           " requests a second, and counted a sample of them. Each error holds "
                           "with 99% confidence.");
    }
    view.exact = view.exact && !evicted && sum.step == 0;
    // That amount is the use of some other key.
    if ((evicted || sum.step > 0) && !request_.matches) {
      view.notes.push_back(
          "A key that is not listed has used at most " +
          error_text(sum.others + bucket::CostSampler::error_of(sum.others, sum.step)) + ".");
    }
  }

  ListUsage request_;
};

}  // namespace

CommandPtr make_largest_users_command(AdminContext& context, const ListUsage& request) {
  return std::make_unique<LargestUsersCommand>(context, request);
}

}  // namespace brigade::node
