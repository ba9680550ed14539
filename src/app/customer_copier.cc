#include "app/customer_copier.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include <spdlog/spdlog.h>

namespace brigade::app {
namespace {

bool has_gained(const api::CopyTarget& target) {
  return target.gain.is_new || !target.gain.plans.empty();
}

// Leaves the limits that are as the request says, and may lack something.
void settle_targets(std::vector<api::CopyTarget>& targets, const node::ChangedLimits& changed) {
  for (api::CopyTarget& target : targets) {
    if (const auto gain = changed.gains.find(target.limit); gain != changed.gains.end()) {
      target.gain = gain->second;
    }
  }
  std::erase_if(targets, [&](const api::CopyTarget& one) {
    return changed.skipped.contains(one.limit) || (one.plans.empty() && !one.gain.is_new);
  });
}

}  // namespace

CustomerCopier::Answer CustomerCopier::after(const node::PutLimits& request, const std::string& who,
                                             Answer answer) {
  auto job = std::make_shared<Job>(Job{.may_copy_from = request.may_copy_from, .who = who});
  for (const bucket::LimitSpec& limit : request.limits) {
    if (limit.per_key) {
      job->targets.push_back({.limit = limit.name,
                              .window = limit.window,
                              .plans = limit.plans,
                              .singled_out = api::SingledOutKeys(limit)});
    }
  }
  return [this, job, answer = std::move(answer)](node::AdminReply&& reply) {
    if (auto* const done = std::get_if<node::Done>(&reply)) {
      settle_targets(job->targets, done->changed);
      answer_after_copy(job, std::move(*done), answer);
      return;
    }
    if (const auto* refusal = std::get_if<node::Refusal>(&reply)) {
      settle_targets(job->targets, refusal->changed);
      if (std::erase_if(job->targets, std::not_fn(has_gained)); !job->targets.empty()) {
        failed_.push_back(job);
      }
    }
    answer(std::move(reply));
  };
}

void CustomerCopier::answer_after_copy(const SharedJob& job, node::Done done, Answer answer) {
  job->done = [&copies = job->copies, done = std::move(done),
               answer = std::move(answer)](const node::Refusal* refusal) mutable {
    done.warnings = copies.warnings;
    if (refusal != nullptr) {
      const std::string lacks =
          "the limits are applied, but may lack customers' plans and blocks: " + refusal->message;
      // With laggards the reply already says that the change is incomplete.
      if (refusal->kind == node::Refusal::Kind::kUnavailable && done.laggards.empty()) {
        answer(node::Refusal::unavailable(lacks + "; apply them again"));
        return;
      }
      done.warnings.push_back(lacks);
    }
    answer(std::move(done));
  };
  begin(job);
}

void CustomerCopier::follow() {
  for (const SharedJob& job : std::exchange(failed_, {})) {
    std::erase_if(job->targets, [this](const auto& one) { return !limits_.contains(one.limit); });
    job->done = [](const node::Refusal*) {};
    begin(job);
  }
}

void CustomerCopier::begin(const SharedJob& job) {
  std::set<std::string> sources;
  for (auto one = limits_.begin(); one != limits_.end() && !job->targets.empty(); ++one) {
    if (one->second.spec.per_key && (!job->may_copy_from || job->may_copy_from(one->first))) {
      sources.insert(one->first);
    }
  }
  for (const api::CopyTarget& target : job->targets) {
    if (target.gain.is_new) {
      sources.erase(target.limit);
    }
  }
  if (sources.empty() || (sources.size() == 1 && job->targets.size() == 1 &&
                          sources.contains(job->targets.front().limit))) {
    end(job, nullptr);
    return;
  }
  // Without a gain, only a plan that a limit lacks is copied.
  const bool gained = std::ranges::any_of(job->targets, has_gained);
  const node::ListPlans wanted{.filter = gained ? node::KeyFilter::kAll : node::KeyFilter::kUneven};
  admin_.admin(wanted, job->who, [this, job, sources](node::AdminReply&& reply) {
    auto* const list = std::get_if<node::PlanList>(&reply);
    if (list == nullptr || list->entries.empty()) {
      end(job, std::get_if<node::Refusal>(&reply));
      return;
    }
    const auto compare = [job, sources, all = std::make_shared<node::PlanList>(std::move(*list))] {
      job->copies = api::customer_copies(job->targets, sources, std::move(all->entries));
    };
    if (!admin_.in_background(compare, [this, job] { send_step(job, 0); })) {
      const auto busy = node::Refusal::unavailable("too many large requests at once");
      end(job, &busy);
    }
  });
}

void CustomerCopier::send_step(const SharedJob& job, std::size_t step) {
  if (step == job->copies.steps.size()) {
    end(job, nullptr);
    return;
  }
  admin_.admin(std::move(job->copies.steps[step]), job->who,
               [this, job, step](const node::AdminReply& reply) {
                 const auto* refusal = std::get_if<node::Refusal>(&reply);
                 refusal != nullptr ? end(job, refusal) : send_step(job, step + 1);
               });
}

void CustomerCopier::end(const SharedJob& job, const node::Refusal* refusal) {
  for (const std::string& warning : job->copies.warnings) {
    spdlog::warn("{}", warning);
  }
  std::exchange(job->done, nullptr)(refusal);
  job->copies = {};
  if (refusal != nullptr && refusal->kind == node::Refusal::Kind::kUnavailable &&
      std::ranges::any_of(job->targets, has_gained)) {
    failed_.push_back(job);
  }
}

}  // namespace brigade::app
