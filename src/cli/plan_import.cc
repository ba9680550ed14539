#include "cli/plan_import.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "api/http/http_plans.h"
#include "api/http/json_text.h"
#include "base/value_text.h"
#include "cli/answer_text.h"
#include "cli/plan_listing.h"
#include "cli/progress_line.h"
#include "cli/table.h"
#include "recording/altered_keys.h"
#include "recording/plan_file.h"
#include "recording/record_reader.h"

namespace brigade::cli {
namespace {

using recording::PlanLine;

constexpr std::size_t kImportBodyMax = std::size_t{512} << 10U;

// Of one key in one limit.
struct PlanChange {
  const PlanLine* line = nullptr;
  const api::PlannedTerms* after = nullptr;
  const node::PlanEntry* before = nullptr;  // never null

  [[nodiscard]] bool changes_plan() const { return before->plan != after->terms.plan; }
  [[nodiscard]] bucket::KeyStart start() const { return after->terms.start->over(before->start); }
};

// Tells the keys of a file that the cluster knows from new ones, and from known ones that a
// spreadsheet has rewritten.
class NewKeys {
 public:
  // Both must outlive this.
  NewKeys(const ClusterPlans& plans, const recording::PlanFile& file) {
    for (const node::PlanEntry& one : plans.entries) {
      known_.insert(one.key);
    }
    for (const bucket::LimitSpec& limit : plans.limits) {
      for (const bucket::NamedKeyTerms& one : limit.keys) {
        known_.insert(one.key);
      }
    }
    count_ = file.keys->size();
    for (const std::string_view key : known_) {
      if (file.keys->contains(std::string(key))) {
        --count_;  // and a like key beside it is meant as another customer
        continue;
      }
      for (std::string& number : recording::numbers_made_of(key)) {
        by_number_.emplace(std::move(number), key);
      }
    }
  }

  [[nodiscard]] std::size_t count() const { return count_; }
  // Empty if there is none.
  [[nodiscard]] std::string mistake_in(const PlanLine& line) const {
    if (line.is_encoded || known_.contains(line.key)) {
      return {};
    }
    for (const std::string& number : recording::numbers_in(line.key)) {
      if (const auto like = by_number_.find(number); like != by_number_.end()) {
        return "the key " + shown_key(line.key) + " is new, but as a number it is the known key " +
               shown_key(like->second) +
               ": write that one, in a column formatted as text. If it is another customer, use "
               "`brigade plan set`";
      }
    }
    return {};
  }

 private:
  std::set<std::string_view> known_;
  std::map<std::string, std::string_view> by_number_;  // the known keys that the file lacks
  std::size_t count_ = 0;
};

// What a file changes, or why the cluster cannot take it.
class PlanComparison {
 public:
  // `plans` and `file` must outlive this.
  PlanComparison(const ClusterPlans& plans, const recording::PlanFile& file,
                 const std::string& source)
      : entries_(plans.entries),
        new_keys_(plans, file),
        mistakes_(source),
        pending_(source),
        hidden_(source),
        source_(source) {
    for (const bucket::LimitSpec& limit : plans.limits) {
      limits_.push_back(&limit);
      for (const bucket::Plan& plan : limit.plans.list()) {
        spellings_[base::ascii_lower(plan.name)].insert(plan.name);
      }
    }
    for (const node::PlanEntry& one : entries_) {
      Room& room = rooms_[one.limit];
      room.keys += one.plan.empty() ? 0U : 1U;
      room.add(one.start);
    }
  }

  // `line` must outlive this.
  void add(const PlanLine& line) {
    const auto& all = terms_of(line);
    if (!all) {
      return mistakes_.add(line.line, all.error().message);
    }
    if (const std::string mistake = new_keys_.mistake_in(line); !mistake.empty()) {
      return mistakes_.add(line.line, mistake);
    }
    const auto known = entries_of(entries_, line.key);
    for (const api::PlannedTerms& after : *all) {
      static const node::PlanEntry kNothing;
      const auto before = std::ranges::find(known, after.limit->name, &node::PlanEntry::limit);
      const PlanChange change{&line, &after, before != known.end() ? &*before : &kNothing};
      const auto [first, is_new] = seen_.try_emplace({line.key, after.limit->name}, change);
      if (!is_new && first->second.after->terms != after.terms) {
        return mistakes_.add(line.line, "line " + std::to_string(first->second.line->line) +
                                            " says something else of the key " +
                                            shown_key(line.key) + " in " + after.limit->name);
      }
      if (is_new) {
        add(change, known);
      }
    }
  }

  [[nodiscard]] const std::vector<PlanChange>& changes() const { return changes_; }
  [[nodiscard]] std::size_t changed_keys() const { return changed_keys_.size(); }
  [[nodiscard]] std::size_t new_keys() const { return new_keys_.count(); }
  [[nodiscard]] const recording::LineNotes& mistakes() const { return mistakes_; }
  [[nodiscard]] std::vector<std::string> warnings() const {
    std::vector<std::string> all = pending_.all();
    std::ranges::move(hidden_.all(), std::back_inserter(all));
    std::ranges::move(kept_plans().all(), std::back_inserter(all));
    if (!declared_keys_.empty()) {
      all.push_back(
          "the plan of " + grouped_text(static_cast<double>(declared_keys_.size())) +
          " of these keys is in a limit's `keys` already. If you remove them there, import again");
    }
    return all;
  }

 private:
  // How much of a limit's room for plans is taken.
  struct Room {
    std::size_t keys = 0;
    std::set<std::pair<int, std::string>> starts;

    // Returns whether it takes another place.
    bool add(const bucket::KeyStart& start) {
      return start != bucket::KeyStart() && starts.emplace(start.day, start.zone).second;
    }
  };

  // Of the keys that change their plan, in the limits that no row of theirs reaches.
  [[nodiscard]] recording::LineNotes kept_plans() const {
    recording::LineNotes notes(source_);
    std::set<std::string_view> told;
    for (const PlanChange& change : changes_) {
      const PlanLine& line = *change.line;
      if (!change.changes_plan() || !line.only_in.empty() || !told.insert(line.key).second) {
        continue;
      }
      for (const node::PlanEntry& one : entries_of(entries_, line.key)) {
        if (!one.plan.empty() && !seen_.contains({line.key, one.limit})) {
          notes.add(line.line, "the key " + shown_key(line.key) + " keeps the plan " + one.plan +
                                   " in " + one.limit + ", which has no plan " +
                                   change.after->terms.plan);
        }
      }
    }
    return notes;
  }

  const base::Result<std::vector<api::PlannedTerms>>& terms_of(const PlanLine& line) {
    api::PlanRow row{line.plan, line.starts_on, line.time_zone, line.only_in};
    auto found = terms_.find(row);
    if (found == terms_.end()) {
      api::PlanRow meant = row;
      const auto names = spellings_.find(base::ascii_lower(row.plan));
      if (names != spellings_.end() && names->second.size() == 1) {
        meant.plan = *names->second.begin();
      }
      found = terms_.emplace(std::move(row), api::terms_by_limit(meant, limits_)).first;
    }
    return found->second;
  }

  void add(const PlanChange& change, std::span<const node::PlanEntry> known) {
    const PlanLine& line = *change.line;
    const std::string& limit = change.after->limit->name;
    if (change.before->declared && !change.changes_plan()) {
      declared_keys_.insert(line.key);
    }
    if (!change.changes_plan() && change.start() == change.before->start) {
      return;
    }
    changes_.push_back(change);
    changed_keys_.insert(line.key);
    Room& room = rooms_[limit];
    if (change.before->plan.empty() && ++room.keys > bucket::kPlanKeysMax) {
      mistakes_.add(line.line, limit + " would have plans for more than " +
                                   std::to_string(bucket::kPlanKeysMax) + " keys");
    }
    if (room.add(change.start()) && room.starts.size() > bucket::kKeyStartsMax) {
      mistakes_.add(line.line, limit + " would have more than " +
                                   std::to_string(bucket::kKeyStartsMax) +
                                   " different pairs of starts_on and time_zone");
    }
    const auto is_pending = [](const node::PlanEntry& one) {
      return one.ends_ms != 0 || !one.next_plan.empty();
    };
    if (change.changes_plan() && std::ranges::any_of(known, is_pending)) {
      pending_.add(line.line, "the key " + shown_key(line.key) + " gets a lasting plan in " +
                                  limit + ": repeat its --at-period-end if that is still wanted");
    }
    const node::PlanEntry& before = *change.before;
    if (change.changes_plan() && (before.blocked || !before.trial_plan.empty())) {
      hidden_.add(line.line, "the key " + shown_key(line.key) + " keeps its " +
                                 (before.blocked ? "block" : "trial of " + before.trial_plan) +
                                 " in " + limit + ", which lies above the plan");
    }
  }

  std::span<const node::PlanEntry> entries_;
  NewKeys new_keys_;
  std::vector<const bucket::LimitSpec*> limits_;
  std::map<std::string, std::set<std::string>> spellings_;  // of plans, by their lower case
  std::map<api::PlanRow, base::Result<std::vector<api::PlannedTerms>>> terms_;
  std::map<std::string, Room> rooms_;                                         // by limit
  std::map<std::pair<std::string_view, std::string_view>, PlanChange> seen_;  // by key and limit
  std::vector<PlanChange> changes_;
  std::set<std::string_view> changed_keys_;
  std::set<std::string_view> declared_keys_;
  recording::LineNotes mistakes_;
  recording::LineNotes pending_;
  recording::LineNotes hidden_;  // plans, by a higher layer
  std::string source_;
};

// Each with its name, and what it is before and after.
std::vector<std::tuple<const char*, std::string, std::string>> changed_cells(
    const PlanChange& change) {
  const bucket::KeyStart& before = change.before->start;
  std::vector<std::tuple<const char*, std::string, std::string>> all{
      {"plan", change.before->plan, change.after->terms.plan},
      {"starts_on", api::starts_on_text(before), api::starts_on_text(change.start())},
      {"time_zone", before.zone, change.start().zone}};
  std::erase_if(all, [](const auto& one) { return std::get<1>(one) == std::get<2>(one); });
  return all;
}

// As a row of POST /v1/plans. What stays is left out: to set a plan again would call off its end.
std::string plan_change_json(const PlanChange& change) {
  std::string text = "{";
  api::append_key_member(text, change.line->key);
  text += R"(,"only_in":)";
  api::append_json_string(text, change.after->limit->name);
  for (const auto& [name, from, to] : changed_cells(change)) {
    text.append(",\"").append(name).append("\":");
    api::append_json_string(text, to);
  }
  return text + '}';
}

std::string plan_diff_text(const std::vector<PlanChange>& changes, bool as_json) {
  std::string text;
  for (const PlanChange& change : changes) {
    if (as_json) {
      text += (text.empty() ? "" : ",") + plan_change_json(change);
      continue;
    }
    std::vector<std::string> cells;
    for (const auto& [name, from, to] : changed_cells(change)) {
      cells.push_back(name + (" " + or_dash(from)) + " -> " + to);
    }
    text += change.after->limit->name + ", key " + shown_key(change.line->key) + ": " +
            joined(cells) + '\n';
  }
  return as_json ? R"({"plans":[)" + text + "]}\n" : text;
}

// Lists of rows, each for one request.
std::vector<std::string> plan_batches(const std::vector<PlanChange>& changes) {
  std::vector<std::string> batches;
  std::size_t rows = 0;
  for (const PlanChange& change : changes) {
    if (batches.empty() || rows == api::kPlanRowsMax || batches.back().size() > kImportBodyMax) {
      batches.emplace_back();
      rows = 0;
    }
    batches.back() += (rows++ == 0 ? "" : ",") + plan_change_json(change);
  }
  return batches;
}

// The node checks every batch, also against the user's permissions, before it gets any to apply.
int send_plans(const NodeFlags& flags, const WantedImport& wanted,
               const std::vector<std::string>& batches, std::vector<std::string>& warnings) {
  constexpr std::size_t kWarningsMax = 20;
  ProgressLine progress;
  for (const bool check : {true, false}) {
    const json head{{"check", check}, {"reason", wanted.reason}, {"author", wanted.author}};
    std::string start = head.dump(-1, ' ', false, json::error_handler_t::replace);
    start.back() = ',';
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const std::string part = std::to_string(100 * i / batches.size()) + " %";
      progress.show((check ? "checking: " : "importing: ") + part);
      json answer;
      ClientRequest ask{.method = "POST",
                        .target = "/v1/plans",
                        .body = start + R"("plans":[)" + batches[i] + "]}"};
      if (fetch(flags, std::move(ask), answer) != kOk) {
        return tell(failed(check ? "nothing was changed"
                                 : "the import has stopped at " + part + ": run it again"));
      }
      for (std::string& warning : texts_at(answer, "warnings")) {
        if (check && warnings.size() < kWarningsMax) {
          warnings.push_back(std::move(warning));
        }
      }
    }
  }
  return kOk;
}

std::string new_keys_text(std::size_t count) {
  return count == 0 ? ""
                    : "brigade: " + grouped_text(static_cast<double>(count)) +
                          (count == 1 ? " key is" : " keys are") + " new, with no plan so far\n";
}

// The queries for what a small file is compared with, or one for all keys. A plain number may be a
// rewritten odd one. An odd one may stand for a known key in any form.
std::vector<std::string> queries_for(const recording::PlanFile& file) {
  constexpr std::size_t kLookedUpMax = 20;
  std::set<std::string> queries;
  for (const std::string& key : *file.keys) {
    const bool is_number = !recording::numbers_in(key).empty();
    if (file.keys->size() > kLookedUpMax || (is_number && base::is_odd_number(key))) {
      return {""};
    }
    queries.insert("&key=" + percent_encoded(key));
    if (is_number) {
      queries.emplace("&odd_numbers=true");
    }
  }
  return {queries.begin(), queries.end()};
}

int refuse_import(const base::Error& mistakes) {
  return tell(failed_file({mistakes.message + "\nnothing was changed"}));
}

}  // namespace

int import_plans(const NodeFlags& flags, const WantedImport& wanted) {
  recording::InputFile input;
  if (const auto status = input.open(wanted.file); !status) {
    return tell(failed(status.error().message));
  }
  auto file = recording::read_plan_file(input.stream(), input.name(), wanted.titles);
  if (!file) {
    return refuse_import(file.error());
  }
  ClusterPlans plans;
  if (fetch_plans(flags, plans, queries_for(*file)) != kOk) {
    return kFailed;
  }
  PlanComparison comparison(plans, *file, input.name());
  for (const PlanLine& line : file->lines) {
    comparison.add(line);
  }
  if (!comparison.mistakes().empty()) {
    return refuse_import(comparison.mistakes().error());
  }
  const std::size_t keys = file->keys->size();
  const std::size_t unknown = comparison.new_keys();
  tell({.err = warnings_text(file->warnings) + warnings_text(comparison.warnings()) +
               (flags.as_json ? "" : new_keys_text(unknown))});
  const std::size_t changed = comparison.changed_keys();
  const std::string counts = grouped_text(static_cast<double>(changed)) + " of " +
                             grouped_text(static_cast<double>(keys)) +
                             (keys == 1 ? " key\n" : " keys\n");
  if (wanted.diff) {
    const std::string sum = changed == 0 ? "nothing to change\n" : "this would change " + counts;
    return tell(
        {.exit_code = changed == 0 ? kOk : kNegative,
         .out = plan_diff_text(comparison.changes(), flags.as_json) + (flags.as_json ? "" : sum)});
  }
  std::vector<std::string> warnings;
  if (const int code = send_plans(flags, wanted, plan_batches(comparison.changes()), warnings);
      code != kOk) {
    return code;
  }
  return tell(
      {.out = flags.as_json
                  ? json{{"keys", keys}, {"changed", changed}, {"new", unknown}}.dump() + '\n'
                  : "changed " + counts,
       .err = warnings_text(warnings)});
}

}  // namespace brigade::cli
