// brigade usage (docs/customers.md).
#include <memory>
#include <string>
#include <utility>

#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/usage_listing.h"
#include "node/types/usage_view.h"

namespace brigade::cli {
namespace {

struct UsageFlags {
  std::shared_ptr<NodeFlags> node;
  std::string limit;
  std::int64_t top = 0;
  std::string over;  // percent; empty: all keys
  bool csv = false;
};

base::Result<HttpReply> ask_for_usage(const NodeAccess& access, const UsageFlags& flags,
                                      const std::string& query) {
  return http_request(access.address,
                      {.target = "/v1/usage/" + percent_encoded(flags.limit) + query,
                       .body = {},
                       .token = access.token,
                       .trust = access.trust},
                      {.answering = base::milliseconds(milliseconds_of(flags.node->timeout))});
}

Outcome list_usage(const UsageFlags& flags) {
  const auto access = access_by(*flags.node);
  if (!access) {
    return failed(access.error().message);
  }
  using Format = UsageListing::Format;
  const bool as_json = flags.node->as_json;
  UsageListing listing(as_json     ? Format::kJson
                       : flags.csv ? Format::kCsv
                                   : Format::kTable,
                       !flags.over.empty());
  const std::string over = flags.over.empty() ? "" : "over=" + percent_encoded(flags.over);
  std::string query = flags.top > 0 ? "top=" + std::to_string(flags.top) : "";
  for (bool first = true; first || !query.empty(); first = false) {
    query.append(query.empty() || over.empty() ? "" : "&").append(over);
    const auto reply = ask_for_usage(*access, flags, query.empty() ? "" : "?" + query);
    json page = reply && reply->status == 200 ? json::parse(reply->body, nullptr, false) : json();
    if (!page.is_object()) {
      // A failure in the middle is no answer, whatever its status.
      Outcome failure =
          reply ? outcome_of({.may_be_negative = first}, *reply, as_json && !listing.has_printed())
                : failed(reply.error().message);
      failure.err += listing.has_printed() ? failed("the list above is incomplete").err : "";
      return failure;
    }
    const std::string next = text_at(page, "next");
    query = next.empty() ? "" : "cursor=" + percent_encoded(next);
    if (const int code = tell({.out = listing.add(std::move(page)), .err = {}}); code != kOk) {
      return {.exit_code = code, .out = {}, .err = {}};
    }
  }
  return listing.finish();
}

}  // namespace

void add_usage_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "usage", "what each key has used of its quota, or a limit's largest users");
  const auto flags = std::make_shared<UsageFlags>();
  command->add_option("LIMIT", flags->limit, "name of the limit")->required();
  command->add_option("--top", flags->top, "only so many keys, those that have used most")
      ->transform(whole_number(1, node::ListUsage::kTopMax));
  command
      ->add_option("--over", flags->over,
                   "only the keys that have used so much of their quota, such as 80%")
      ->transform([](const std::string& text) {
        return text.ends_with('%') ? text.substr(0, text.size() - 1) : text;
      });
  CLI::Option* csv = command->add_flag("--csv", flags->csv, "print CSV for a spreadsheet");
  flags->node = add_node_flags(*command);
  csv->excludes("--json");
  command->callback([flags, &exit_code] { exit_code = tell(list_usage(*flags)); });
}

}  // namespace brigade::cli
