#include "cli/limit_losses.h"

#include <algorithm>
#include <utility>

#include "api/config/limits_file.h"
#include "cli/answer_text.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr int kCountedPagesMax = 100;  // of about 2,000 keys

// These two return false if the node does not answer.
bool count_plans(const NodeFlags& flags, LimitLoss& loss) {
  json answer;
  const int code = fetch(
      flags, {.target = "/v1/plans?limit=" + percent_encoded(loss.erasure.limit)}, answer, false);
  for (const json& one : list_at(answer, "plans")) {
    loss.plans += one.contains("plan") || one.contains("trial_plan") ? 1U : 0U;
  }
  return code == kOk;
}

bool count_use(const NodeFlags& flags, LimitLoss& loss) {
  std::string query;
  for (int pages = 0; pages < kCountedPagesMax; ++pages) {
    json page;
    if (fetch(flags, {.target = "/v1/usage/" + percent_encoded(loss.erasure.limit) + query}, page,
              false) != kOk) {
      return false;
    }
    for (const json& one : list_at(page, "keys")) {
      const double has = number_at(one, "used") + number_at(one, "previous");
      loss.used += has + number_at(one, "credit") > 0 ? 1U : 0U;
    }
    if (text_at(page, "next").empty()) {
      return true;
    }
    query = "?cursor=" + percent_encoded(text_at(page, "next"));
  }
  loss.is_whole = false;
  return true;
}

std::string loss_text(const LimitLoss& loss) {
  if (loss.plans + loss.used == 0) {
    return loss.erasure.text();
  }
  const auto keys = [&](std::size_t count) {
    return (loss.is_whole ? "" : "at least ") + grouped_text(static_cast<double>(count)) +
           (count == 1 ? " key" : " keys");
  };
  return loss.erasure.text(
      (loss.erasure.of_plans ? "the plan of " + keys(loss.plans) + " and " : "") + "the use of " +
      keys(loss.used));
}

// Ends as the node's own refusal would.
int refuse_loss(const NodeFlags& flags, const std::string& why) {
  const json error{{"error", {{"code", "conflict"}, {"message", why + "; nothing was changed"}}}};
  return tell(outcome_of({}, {.status = 409, .body = error.dump()}, flags.as_json));
}

}  // namespace

std::vector<LimitLoss> count_losses(const NodeFlags& flags,
                                    std::span<const bucket::Erasure> erasures) {
  std::vector<LimitLoss> losses;
  bool answers = true;  // each further failure could take as long as the first
  for (const bucket::Erasure& erasure : erasures) {
    LimitLoss& loss = losses.emplace_back(LimitLoss{.erasure = erasure});
    answers = answers && (!erasure.of_plans || count_plans(flags, loss)) &&
              (!erasure.of_bills || count_use(flags, loss));
    loss.is_whole = loss.is_whole && (answers || (!erasure.of_plans && !erasure.of_bills));
  }
  return losses;
}

std::vector<std::string> loss_texts(std::span<const LimitLoss> losses) {
  std::vector<std::string> texts;
  texts.reserve(losses.size());
  for (const LimitLoss& loss : losses) {
    texts.push_back(loss_text(loss));
  }
  return texts;
}

json losses_json(std::span<const LimitLoss> losses) {
  json all = json::array();
  for (const LimitLoss& loss : losses) {
    all.push_back({{"name", loss.erasure.limit},
                   {"protect", loss.erasure.is_protected},
                   {"plans", loss.plans},
                   {"used", loss.used},
                   {"whole", loss.is_whole}});
  }
  return all;
}

int agree_to_losses(const NodeFlags& flags, std::span<const bucket::Erasure> erasures, bool& yes) {
  const auto locked = std::ranges::find_if(erasures, &bucket::Erasure::is_protected);
  if (locked != erasures.end()) {
    return refuse_loss(flags, locked->text());
  }
  const std::vector<std::string> losses = loss_texts(count_losses(flags, erasures));
  if (losses.empty() || yes || can_ask(flags)) {
    tell({.err = warnings_text(losses)});
    yes = yes || (!losses.empty() && is_confirmed("Go on?"));
    return yes || losses.empty() ? kOk
                                 : tell({.exit_code = kNegative, .out = "nothing was changed\n"});
  }
  return refuse_loss(flags, joined(losses) + ": if you want that, add --yes");
}

int agree_to_deletion(const NodeFlags& flags, const std::string& target, bool& yes) {
  std::vector<bucket::Erasure> erasures;
  const auto keep = [&](const std::string& answer) {
    const auto limits = api::read_served_limits(answer, "the node's answer");
    for (std::size_t i = 0; limits && i < limits->size(); ++i) {
      if (auto erasure = bucket::erasure_of(limits->at(i), nullptr)) {
        erasures.push_back(*std::move(erasure));
      }
    }
    return Outcome();
  };
  NodeFlags quiet = flags;
  quiet.as_json = false;
  // If this fails, the node refuses what it must.
  run(quiet, {.ask = {.target = target + "?format=yaml"}, .show_raw = keep, .complains = false});
  return agree_to_losses(flags, erasures, yes);
}

}  // namespace brigade::cli
