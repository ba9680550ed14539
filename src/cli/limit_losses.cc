#include "cli/limit_losses.h"

#include <algorithm>

#include "cli/answer_text.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr int kCountedPagesMax = 100;  // of about 2,000 keys

bool has_field(const LimitChange& limit, std::string_view start) {
  return std::ranges::any_of(
      limit.fields, [&](const api::FieldChange& one) { return one.field.starts_with(start); });
}

// These two return false if the node does not answer.
bool count_plans(const NodeFlags& flags, LimitLoss& loss) {
  json answer;
  const int code =
      fetch(flags, {.target = "/v1/plans?limit=" + percent_encoded(loss.limit)}, answer, false);
  for (const json& one : list_at(answer, "plans")) {
    loss.plans += one.contains("plan") || one.contains("trial_plan") ? 1U : 0U;
  }
  return code == kOk;
}

bool count_use(const NodeFlags& flags, LimitLoss& loss) {
  std::string query;
  for (int pages = 0; pages < kCountedPagesMax; ++pages) {
    json page;
    if (fetch(flags, {.target = "/v1/usage/" + percent_encoded(loss.limit) + query}, page, false) !=
        kOk) {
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
  if (loss.is_protected) {
    return loss.limit +
           " has `protect: true`, so it cannot be deleted: first apply it with `protect: false`";
  }
  if (loss.plans + loss.used == 0) {
    return "deleting " + loss.limit + " erases its keys' plans and use, which could not be counted";
  }
  const auto keys = [&](std::size_t count) {
    return (loss.is_whole ? "" : "at least ") + grouped_text(static_cast<double>(count)) +
           (count == 1 ? " key" : " keys");
  };
  return "deleting " + loss.limit + " erases the plan of " + keys(loss.plans) + " and the use of " +
         keys(loss.used);
}

}  // namespace

std::vector<LimitLoss> count_losses(const NodeFlags& flags, std::span<const LimitChange> deleted) {
  std::vector<LimitLoss> losses;
  bool answers = true;  // each further failure could take as long as the first
  for (const LimitChange& limit : deleted) {
    LimitLoss loss{.limit = limit.name, .is_protected = has_field(limit, "protect")};
    const bool has_plans = has_field(limit, "plans.");
    const bool has_use = std::ranges::any_of(limit.fields, [](const api::FieldChange& one) {
      return one.field == "window" && one.from != "sliding";
    });
    answers =
        answers && (!has_plans || count_plans(flags, loss)) && (!has_use || count_use(flags, loss));
    loss.is_whole = loss.is_whole && (answers || (!has_plans && !has_use));
    if (loss.is_protected || loss.plans + loss.used > 0 || !loss.is_whole) {
      losses.push_back(std::move(loss));
    }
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
    all.push_back({{"name", loss.limit},
                   {"protect", loss.is_protected},
                   {"plans", loss.plans},
                   {"used", loss.used},
                   {"whole", loss.is_whole}});
  }
  return all;
}

int agree_to_losses(const NodeFlags& flags, std::span<const LimitChange> deleted, bool yes) {
  for (const LimitChange& limit : deleted) {
    if (has_field(limit, "protect")) {
      Outcome refusal =
          failed(loss_text({.limit = limit.name, .is_protected = true}) + "; nothing was changed");
      refusal.exit_code = kNegative;
      return tell(refusal);
    }
  }
  const std::vector<LimitLoss> losses = count_losses(flags, deleted);
  tell({.err = warnings_text(loss_texts(losses))});
  return losses.empty() || yes || is_confirmed(flags, "Go on?")
             ? kOk
             : tell({.exit_code = kNegative, .out = "nothing was changed\n"});
}

}  // namespace brigade::cli
