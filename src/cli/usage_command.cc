// brigade usage (docs/reference/billing.md).
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/explain_text.h"
#include "cli/flags.h"
#include "cli/table.h"
#include "cli/usage_listing.h"
#include "node/types/usage_view.h"

namespace brigade::cli {
namespace {

struct UsageFlags {
  std::shared_ptr<NodeFlags> node;
  std::vector<std::string> limits;
  std::string key;     // empty: all
  std::string period;  // empty: both windows
  std::int64_t top = 0;
  std::string over;  // percent; empty: all keys
  bool csv = false;
};

base::Result<HttpReply> ask_for_usage(const NodeAccess& access, const UsageFlags& flags,
                                      const std::string& limit, const std::string& query) {
  return http_request(access.address,
                      {.target = "/v1/usage/" + percent_encoded(limit) + query,
                       .body = {},
                       .token = access.token,
                       .trust = access.trust},
                      {.answering = base::milliseconds(milliseconds_of(flags.node->timeout))});
}

UsageListing::Format usage_format(const UsageFlags& flags) {
  using Format = UsageListing::Format;
  if (!flags.period.empty()) {
    return flags.period == "previous" ? Format::kPreviousBill : Format::kCurrentBill;
  }
  return flags.node->as_json ? Format::kJson : flags.csv ? Format::kCsv : Format::kTable;
}

// Why a page cannot go into the bill. Empty if it can.
std::string objection_to(const json& page, const std::string& limit, SharedTime& billed_at) {
  if (text_at(page, "source") != "windows") {
    return printable(limit) + " has no `window`, so it has no periods";
  }
  return billed_at.narrow_to(page) ? "" : "a window has ended since the first limit: list again";
}

Outcome list_usage(const NodeAccess& access, const UsageFlags& flags, const std::string& limit,
                   SharedTime& billed_at) {
  const bool as_json = flags.node->as_json;
  const bool is_bill = !flags.period.empty();
  const bool is_first = flags.limits.empty() || limit == flags.limits.front();
  UsageListing listing(usage_format(flags), !flags.over.empty());
  const std::string over = flags.over.empty() ? "" : "over=" + percent_encoded(flags.over);
  std::string query = flags.top > 0 ? "top=" + std::to_string(flags.top) : "";
  query = flags.key.empty() ? query : "key=" + percent_encoded(flags.key);
  for (bool first = true; first || !query.empty(); first = false) {
    query.append(query.empty() || over.empty() ? "" : "&").append(over);
    const auto reply = ask_for_usage(access, flags, limit, query.empty() ? "" : "?" + query);
    json page = reply && reply->status == 200 ? json::parse(reply->body, nullptr, false) : json();
    const std::string objection =
        is_bill && page.is_object() ? objection_to(page, limit, billed_at) : "";
    if (!page.is_object() || !objection.empty()) {
      // A failure in the middle is no answer, whatever its status.
      const bool has_printed = listing.has_printed() || !is_first;
      Outcome failure = page.is_object() ? failed(objection)
                        : reply ? outcome_of({.may_be_negative = first && is_first}, *reply,
                                             as_json && !has_printed)
                                : failed(reply.error().message);
      failure.err += has_printed ? failed("the list above is incomplete").err : "";
      return failure;
    }
    std::string out(is_bill && is_first && first ? UsageListing::kBillHeader : "");
    const std::string next = text_at(page, "next");
    query = next.empty() ? "" : "cursor=" + percent_encoded(next);
    out += listing.add(std::move(page));
    if (const int code = tell({.out = std::move(out), .err = {}}); code != kOk) {
      return {.exit_code = code, .out = {}, .err = {}};
    }
  }
  return listing.finish();
}

// Shows a key's use in one limit, or in all its quotas. A limit that tells none is listed instead,
// which shows its largest users' count or says what is wrong.
int show_use_of_key(const NodeAccess& access, const UsageFlags& flags, const std::string& limit) {
  json answer;
  const std::string path = "/v1/explain" + (limit.empty() ? "" : "/" + percent_encoded(limit));
  if (const int code =
          fetch(*flags.node, {.target = path + "?key=" + percent_encoded(flags.key)}, answer);
      code != kOk) {
    return code;
  }
  bool has_quota = false;
  for (const json& one : limit.empty() ? list_at(answer, "limits") : std::vector<json>(1, answer)) {
    const bool is_listed =
        !limit.empty() || at(at(one, "terms"), "window").is_string() || at(one, "terms").is_null();
    SharedTime unused;
    const int code = at(one, "use").is_object() ? tell({.out = use_text(one)})
                     : is_listed ? tell(list_usage(access, flags, text_at(one, "limit"), unused))
                                 : kOk;
    if (code != kOk) {
      return code;
    }
    has_quota = has_quota || is_listed || at(one, "use").is_object();
  }
  return tell({.out = has_quota ? "" : "no limit has `per: key` and a `window`\n",
               .err = warnings_text(texts_at(answer, "warnings"))});
}

int list_usages(const UsageFlags& flags) {
  const std::vector<std::string>& limits = flags.limits;
  const bool shows_key = !flags.key.empty() && !flags.csv && !flags.node->as_json;
  if (limits.empty() && !shows_key) {
    return tell(failed("LIMIT is required, except with --key and without --csv or --json"));
  }
  if (limits.size() > 1 && flags.period.empty() && (flags.csv || flags.node->as_json)) {
    return tell(failed("LIMIT: expected only one, or else --period with --csv"));
  }
  for (const std::string& limit : limits) {
    if (std::ranges::count(limits, limit) > 1) {
      return tell(failed("LIMIT: " + printable(limit) + " is given twice"));
    }
  }
  const auto access = access_by(*flags.node);
  if (!access) {
    return tell(failed(access.error().message));
  }
  SharedTime billed_at;
  for (const std::string& limit : limits.empty() ? std::vector<std::string>(1) : limits) {
    const int code = shows_key ? show_use_of_key(*access, flags, limit)
                               : tell(list_usage(*access, flags, limit, billed_at));
    if (code != kOk) {
      return code;
    }
  }
  return kOk;
}

}  // namespace

void add_usage_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "usage", "what each key has used of its quota, or a limit's largest users");
  const auto flags = std::make_shared<UsageFlags>();
  command->add_option("LIMIT", flags->limits,
                      "names of the limits; with --key, all quotas by default");
  command->add_option("--top", flags->top, "only so many keys, those that have used most")
      ->transform(whole_number(1, node::ListUsage::kTopMax));
  command
      ->add_option("--over", flags->over,
                   "only the keys that have used so much of their quota, such as 80%")
      ->transform([](const std::string& text) {
        return text.ends_with('%') ? text.substr(0, text.size() - 1) : text;
      });
  add_key_flags(*command, flags->key, "only this key")
      ->check(not_empty())
      ->excludes("--top", "--over");
  CLI::Option* csv = command->add_flag("--csv", flags->csv, "print CSV for a spreadsheet");
  command->add_option("--period", flags->period, "with --csv: a bill of this window alone")
      ->transform(CLI::IsMember({"current", "previous"}, CLI::ignore_case))
      ->needs(csv)
      ->excludes("--top", "--over");
  flags->node = add_node_flags(*command);
  csv->excludes("--json");
  command->callback([flags, &exit_code] { exit_code = list_usages(*flags); });
}

}  // namespace brigade::cli
