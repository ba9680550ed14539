#include "cli/keys_status.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "cli/table.h"

namespace brigade::cli {
namespace {

using Texts = std::vector<std::string>;

bool is_live(const json& member) {
  const std::string state = text_at(member, "state");
  return state == "alive" || state == "suspect";
}

// "n1, n2": those of whom it is true.
template <class Of>
std::string names(const std::vector<json>& members, const Of& of) {
  Texts all;
  for (const json& member : members) {
    if (of(member)) {
      all.push_back(text_at(member, "name"));
    }
  }
  return printable(joined(all));
}

// The first key of some member that no member has behind another one: new keys are put on top.
// Empty when there is none, or more than one.
std::string newest_key(const std::vector<json>& members) {
  std::set<std::string> first;
  std::set<std::string> older;
  for (const json& member : members) {
    const Texts keys = texts_at(member, "keys");
    if (!keys.empty()) {
      first.insert(keys.front());
      older.insert(keys.begin() + 1, keys.end());
    }
  }
  std::erase_if(first, [&](const std::string& key) { return older.contains(key); });
  return first.size() == 1 ? *first.begin() : std::string();
}

std::string keys_table(const std::vector<json>& members) {
  Table table({{"MEMBER"}, {"STATE"}, {"KEYS"}, {"IN THE CLEAR"}, {"CONNECTION"}});
  for (const json& member : members) {
    table.row({text_at(member, "name"), text_at(member, "state"),
               or_dash(joined(texts_at(member, "keys"))),
               texts_at(member, "keys").empty()   ? "only"
               : flag_at(member, "accepts_plain") ? "allowed"
                                                  : "no",
               or_dash(text_at(member, "connection"))});
  }
  return table.text();
}

// Empty when nothing is.
std::string left_to_do(const std::vector<json>& live) {
  const std::string newest = newest_key(live);
  if (newest.empty()) {
    return names(live, [](const json& one) { return !texts_at(one, "keys").empty(); }).empty()
               ? "no member has keys: `brigade keys new` makes a file of them"
               : "the members have different keys: copy one file to all of them";
  }
  const auto lacks = [&](const json& one) {
    const Texts keys = texts_at(one, "keys");
    return std::find(keys.begin(), keys.end(), newest) == keys.end();
  };
  const std::string without = names(live, lacks);
  if (!without.empty()) {
    return "not everywhere yet: without the newest key " + printable(newest) + ": " + without;
  }
  const std::string behind = names(live, [&](const json& one) {
    const std::string used = text_at(one, "connection");
    return !used.empty() && used != newest;
  });
  return behind.empty() ? std::string() : "not used everywhere yet: the connection to " + behind;
}

}  // namespace

Outcome keys_outcome(const json& answer) {
  const std::vector<json>& members = list_at(answer, "members");
  std::vector<json> live;
  std::copy_if(members.begin(), members.end(), std::back_inserter(live), is_live);
  const std::string left = left_to_do(live);
  Outcome outcome{.exit_code = left.empty() ? kOk : kNegative, .out = keys_table(members)};
  outcome.out +=
      '\n' + (left.empty() ? "all have the newest key " + newest_key(live) : left) + '\n';
  const std::string plain = names(live, [](const json& one) {
    return !texts_at(one, "keys").empty() && flag_at(one, "accepts_plain");
  });
  if (left.empty() && !plain.empty()) {
    outcome.out += "still accepting connections in the clear: " + plain +
                   "; delete \"allow plain\" from the file, and copy it to every node\n";
  }
  return outcome;
}

}  // namespace brigade::cli
