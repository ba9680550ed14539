#include "cli/event_groups.h"

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr std::size_t kEventsUngrouped = 3;
// A node stamps the events of one request within this time of each other.
constexpr double kOneRequestMs = 50;

// Whether the event is a confirmed change of a limit's declaration. Overrides, resets and what
// Brigade does by itself are not.
bool changes_declaration(const json& event) {
  const std::string limit = text_at(event, "limit");
  const std::string to = text_at(event, "to");
  return text_at(event, "who") != "brigade" && !limit.empty() && !limit.contains(' ') &&
         text_at(event, "key").empty() && text_at(event, "member").empty() &&
         !text_at(event, "from").starts_with("pin ") && !to.starts_with("pin ") &&
         !to.starts_with("reset") && !to.starts_with("plans set") && !to.contains("(not confirmed");
}

bool of_one_request(const json& newer, const json& older) {
  return text_at(newer, "who") == text_at(older, "who") &&
         text_at(newer, "node") == text_at(older, "node") &&
         number_at(newer, "at_ms") - number_at(older, "at_ms") < kOneRequestMs;
}

void add_summaries(const std::vector<json>& request, std::vector<json>& out) {
  std::map<std::string, std::set<std::string>> limits;  // by what happened to them
  for (const json& event : request) {
    const char* const verb = text_at(event, "to").empty()     ? "deleted"
                             : text_at(event, "from").empty() ? "created"
                                                              : "changed";
    limits[verb].insert(text_at(event, "limit"));
  }
  for (const auto& [verb, names] : limits) {
    std::string summary = std::to_string(names.size());
    summary += names.size() == 1 ? " limit " : " limits ";
    summary += verb + ": " + joined({names.begin(), names.end()});
    out.push_back({{"at_ms", at(request.front(), "at_ms")},
                   {"who", at(request.front(), "who")},
                   {"summary", summary}});
  }
}

}  // namespace

std::vector<json> grouped_events(const std::vector<json>& events) {
  std::vector<json> out;
  std::vector<json> request;
  const auto end_request = [&] {
    if (request.size() > kEventsUngrouped) {
      add_summaries(request, out);
    } else {
      out.insert(out.end(), request.begin(), request.end());
    }
    request.clear();
  };
  for (const json& event : events) {
    if (!request.empty() && !of_one_request(request.back(), event)) {
      end_request();
    }
    (changes_declaration(event) ? request : out).push_back(event);
  }
  end_request();
  return out;
}

}  // namespace brigade::cli
