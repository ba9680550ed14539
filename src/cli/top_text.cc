#include "cli/top_text.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <ctime>
#include <iterator>
#include <sstream>
#include <string_view>
#include <utility>

#include "base/printable.h"
#include "cli/adaptation_table.h"
#include "cli/cluster_health.h"
#include "cli/event_groups.h"
#include "cli/server_load.h"
#include "cli/show_tables.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr std::size_t kNodesWithoutScreen = 1000;
constexpr std::size_t kEventsWithoutScreen = 20;

// At most so many characters; 0: all.
std::string clipped(const std::string& text, std::size_t columns) {
  return columns == 0 ? text : base::shortened(text, columns);
}

// The time of day; the day, too, if it was another one than `now_ms`.
std::string moment_text(double ms, double now_ms, bool seconds) {
  const auto local = [](double at_ms) {
    const auto whole = static_cast<std::time_t>(at_ms / 1000);
    std::tm time{};
    localtime_r(&whole, &time);
    return time;
  };
  const std::tm time = local(ms);
  const std::tm today = local(now_ms);
  const bool same_day = time.tm_yday == today.tm_yday && time.tm_year == today.tm_year;
  std::array<char, 32> text{};
  const char* const format = seconds ? (same_day ? "%T" : "%F %T") : (same_day ? "%R" : "%F %R");
  return {text.data(), std::strftime(text.data(), text.size(), format, &time)};
}

// Rates of some seconds are no more exact than this.
std::string measured_text(const json& limit, const char* key) {
  return number_text(std::round(10 * number_at(limit, key)) / 10);
}

std::string amount_of(long long count, const char* one, const char* many) {
  return (count == 0 ? "no" : std::to_string(count)) + " " + (count == 1 ? one : many);
}

double waiting_for(const json& limit) {
  return number_at(at(limit, "waiting"), "requests");
}

// ---- how it stands ----

constexpr std::size_t kMembersNamed = 4;

bool is_well(const json& member) {
  return text_at(member, "state") == "alive" && !flag_at(member, "draining");
}

void add_first(std::vector<std::string>& parts, const std::vector<std::string>& some) {
  const std::size_t named = std::min(some.size(), kMembersNamed);
  std::copy_n(some.begin(), named, std::back_inserter(parts));
  if (some.size() > named) {
    parts.push_back(std::to_string(some.size() - named) + " more");
  }
}

// Those that are not well.
std::vector<std::string> member_states(const json& figures) {
  const double now_ms = number_at(figures, "as_of_ms");
  const auto& members = list_at(figures, "members");
  std::vector<std::string> parts;
  for (const json& member : members) {
    if (is_well(member) || is_guest(member)) {
      continue;
    }
    const bool drains = flag_at(member, "draining");
    std::string part =
        text_at(member, "name") + " " + (drains ? "is draining" : text_at(member, "state"));
    if (!drains && at(member, "since_ms").is_number()) {
      part += " since " + moment_text(number_at(member, "since_ms"), now_ms, false);
    }
    parts.push_back(std::move(part));
  }
  for (const std::string& voter : texts_at(figures, "absent_voters")) {
    parts.push_back(voter + " is gone");
  }
  return parts;
}

// What strangers can cause must push nothing else off the line, so it is asked for apart.
std::vector<std::string> member_troubles(const json& figures, bool notes) {
  std::vector<std::string> parts;
  for (const json& member : list_at(figures, "members")) {
    const auto troubles = texts_at(member, "troubles");
    const auto sentences = troubles_of(member);
    for (std::size_t i = 0; text_at(member, "state") == "alive" && i < troubles.size(); ++i) {
      if (is_only_a_note(member, troubles[i]) == notes) {
        parts.push_back(sentences[i]);
      }
    }
  }
  return parts;
}

std::vector<std::string> cluster_parts(const json& figures) {
  std::vector<std::string> parts;
  add_first(parts, member_states(figures));
  const bool all_are_well = parts.empty();
  const auto& members = list_at(figures, "members");
  const auto guests = std::ranges::count_if(members, is_guest);
  if (all_are_well) {
    parts.push_back(amount_of(std::ssize(members) - guests, "node", "nodes") + " alive");
  }
  if (guests > 0) {
    parts.push_back(amount_of(guests, "guest", "guests"));
  }
  const std::size_t without_findings = parts.size();
  if (figures.contains("clock_wait")) {
    parts.push_back(text_at(figures, "clock_wait"));
  }
  const auto leaderless = static_cast<long long>(number_at(figures, "leaderless_shards"));
  if (leaderless > 0) {
    parts.push_back(amount_of(leaderless, "shard has", "shards have") + " no leader");
  }
  const auto broken = static_cast<long long>(number_at(figures, "broken_copies"));
  if (broken > 0) {
    parts.push_back(amount_of(broken, "copy of a shard is broken", "copies of shards are broken"));
  }
  add_first(parts, member_troubles(figures, false));
  if (flag_at(figures, "limits_incomplete")) {
    parts.push_back(lacks_limits_text(text_at(figures, "node")));
  }
  if (all_are_well && parts.size() == without_findings) {
    parts.emplace_back("healthy");
  }
  return parts;
}

std::string health_text(const json& figures) {
  std::vector<std::string> parts = cluster_parts(figures);
  const auto& limits = list_at(figures, "limits");
  const auto refusing = std::count_if(limits.begin(), limits.end(), [](const json& limit) {
    return number_at(limit, "refused_per_s") > 0;
  });
  const bool throttle_refuses = number_at(at(figures, "throttle"), "refused_per_s") > 0;
  const auto undecided = std::ranges::count_if(
      limits, [](const json& limit) { return number_at(limit, "undecided_per_s") > 0; });
  if (undecided > 0) {
    parts.push_back(amount_of(undecided, "limit gives", "limits give") + " no decision");
  }
  if (refusing > 0) {
    parts.push_back(amount_of(refusing, "limit refuses", "limits refuse"));
  } else if (!throttle_refuses && undecided == 0 && !flag_at(figures, "limits_incomplete")) {
    parts.emplace_back("nothing refused");
  }
  if (throttle_refuses) {
    parts.emplace_back("CL.THROTTLE refuses");
  }
  // A request for several limits waits for one of them at a time.
  double waiting = 0;
  for (const json& limit : limits) {
    waiting += waiting_for(limit);
  }
  if (waiting > 0) {
    parts.push_back(amount_of(std::llround(waiting), "request waits", "requests wait"));
  }
  add_first(parts, member_troubles(figures, true));
  return joined(parts);
}

// ---- tables ----

std::string mode_text(const json& limit) {
  std::vector<std::string> modes{text_at(limit, "mode")};
  if (at(limit, "per").is_string()) {
    modes.push_back("per " + text_at(limit, "per"));
  }
  if (flag_at(limit, "shadow")) {
    modes.emplace_back("shadow");
  }
  return joined(modes);
}

// The limits, with CL.THROTTLE before the first that refuses less.
std::vector<json> rows_of(const json& figures) {
  std::vector<json> rows = list_at(figures, "limits");
  if (json throttle = at(figures, "throttle"); throttle.is_object()) {
    const auto place = std::ranges::find_if(rows, [&](const json& limit) {
      return number_at(limit, "refused_per_s") < number_at(throttle, "refused_per_s");
    });
    throttle["mode"] = "CL.THROTTLE";
    rows.insert(place, std::move(throttle));
  }
  return rows;
}

std::vector<json> in_order(std::vector<json> limits, TopOrder order) {
  if (order == TopOrder::kOffered) {
    std::sort(limits.begin(), limits.end(), [](const json& a, const json& b) {
      return std::pair(number_at(b, "offered_per_s"), text_at(a, "name")) <
             std::pair(number_at(a, "offered_per_s"), text_at(b, "name"));
    });
  } else if (order == TopOrder::kName) {
    std::sort(limits.begin(), limits.end(),
              [](const json& a, const json& b) { return text_at(a, "name") < text_at(b, "name"); });
  }
  return limits;
}

// What matters most is on the left: narrow terminals show no more.
Table pressed_table(const std::vector<json>& limits, std::size_t columns) {
  const bool shadow = std::any_of(limits.begin(), limits.end(), [](const json& limit) {
    return flag_at(limit, "shadow") || number_at(limit, "would_refuse_per_s") > 0;
  });
  std::vector<Column> titles{{"LIMIT"}};
  const bool paused =
      std::ranges::any_of(limits, [](const json& one) { return one.contains("pause"); });
  if (paused) {
    titles.push_back({"STATE"});
  }
  for (const char* title : {"REFUSED/S", "ADMITTED/S", "OFFERED/S", "PRESSURE", "RATE"}) {
    titles.push_back({title, Align::kRight});
  }
  const bool undecided = std::ranges::any_of(
      limits, [](const json& one) { return number_at(one, "undecided_per_s") > 0; });
  if (undecided) {
    titles.push_back({"UNDECIDED/S", Align::kRight});
  }
  const bool waits =
      std::ranges::any_of(limits, [](const json& one) { return waiting_for(one) > 0; });
  if (waits) {
    titles.insert(titles.end(), {{"WAITING", Align::kRight}, {"LONGEST", Align::kRight}});
  }
  if (shadow) {
    titles.push_back({"WOULD REFUSE/S", Align::kRight});
  }
  titles.insert(titles.end(),
                {{"LENT/S", Align::kRight}, {"BORROWED/S", Align::kRight}, {"MODE"}, {"KIND"}});
  Table table(std::move(titles));
  const std::size_t name_most = columns == 0 ? 0 : std::max<std::size_t>(10, columns / 3);
  for (const json& limit : limits) {
    std::vector<std::string> cells{clipped(text_at(limit, "name"), name_most)};
    if (paused) {
      cells.push_back(or_dash(pause_text(limit)));
    }
    for (const char* key : {"refused_per_s", "admitted_per_s", "offered_per_s"}) {
      cells.push_back(measured_text(limit, key));
    }
    const json& pressure = at(limit, "pressure");
    cells.push_back(
        pressure.is_number() ? percent_text(std::round(100 * pressure.get<double>()) / 100) : "-");
    cells.push_back(or_dash(text_at(limit, "rate")));
    if (undecided) {
      cells.push_back(number_text(std::round(10 * number_at(limit, "undecided_per_s")) / 10));
    }
    if (waits) {
      cells.push_back(number_text(waiting_for(limit)));
      cells.push_back(waiting_for(limit) > 0
                          ? span_text(number_at(at(limit, "waiting"), "longest_ms") / 1000)
                          : "-");
    }
    if (shadow) {
      cells.push_back(measured_text(limit, "would_refuse_per_s"));
    }
    cells.push_back(measured_text(limit, "lent_per_s"));
    cells.push_back(measured_text(limit, "borrowed_per_s"));
    cells.push_back(mode_text(limit));
    cells.push_back(kind_text(limit));
    table.row(std::move(cells));
  }
  return table;
}

// Those that are not well come first.
Table nodes_table(const std::vector<json>& all, std::size_t most, double now_ms) {
  std::vector<json> members;
  for (const bool well : {false, true}) {
    std::copy_if(all.begin(), all.end(), std::back_inserter(members),
                 [&](const json& member) { return is_well(member) == well; });
  }
  Table table(with_load_columns({{"NODE"}, {"STATE"}, {"SINCE"}},
                                {{"OFFERED/S", Align::kRight}, {"HTTP"}}));
  members.resize(std::min(members.size(), most));
  for (const json& member : members) {
    const std::string state = text_at(member, "state");
    const json& load = at(member, "load");
    const bool lives = state == "alive" && at(load, "cpu").is_number();
    table.row(
        with_load_cells({text_at(member, "name"), flag_at(member, "draining") ? "draining" : state,
                         at(member, "since_ms").is_number()
                             ? moment_text(number_at(member, "since_ms"), now_ms, false)
                             : "-"},
                        lives ? load : json(),
                        {lives ? measured_text(load, "offered_per_s") : "-",
                         or_dash(text_at(at(member, "addresses"), "http"))}));
  }
  return table;
}

std::string happened_text(const json& event) {
  const std::string from = text_at(event, "from");
  const std::string to = text_at(event, "to");
  const std::string member = text_at(event, "member");
  if (const auto& shards = list_at(event, "shards"); !shards.empty()) {
    std::vector<std::string> ids;
    ids.reserve(shards.size());
    for (const json& shard : shards) {
      ids.push_back(shard.dump());
    }
    return (ids.size() > 1 ? "shards " : "shard ") + joined(ids) + ": led by " + to + ", was " +
           from;
  }
  if (!event.contains("who")) {
    return member + (to.empty() ? " is gone" : " is " + to) +
           (from.empty() || to.empty() ? "" : ", was " + from);
  }
  if (at(event, "summary").is_string()) {
    return text_at(event, "summary");
  }
  const std::string limit = text_at(event, "limit");
  if (limit.empty()) {
    return to + " changed";  // "22 more limits"
  }
  const std::string key = text_at(event, "key");
  const bool is_act =
      std::ranges::any_of(std::array{"reset", "unban", "plans set", "imported", "credit"},
                          [&](const char* act) { return to.starts_with(act); });
  return limit + (key.empty() ? "" : " key " + shown_key(key)) +
         (member.empty() ? "" : " on " + member) + ": " +
         (to.empty()     ? "gone, was " + from
          : from.empty() ? (is_act ? to : "new, " + to)
                         : from + " -> " + to);
}

// A long event is cut, so that it leaves room for who caused it.
Table happenings_table(const std::vector<json>& events, std::size_t most, double now_ms,
                       std::size_t columns) {
  constexpr std::size_t kEventLeast = 40;
  constexpr std::size_t kBetweenColumns = 4;
  std::vector<std::vector<std::string>> rows;
  std::size_t time_width = 0;
  std::size_t who_width = std::string_view("WHO").size();
  for (std::size_t i = 0; i < std::min(most, events.size()); ++i) {
    rows.push_back({moment_text(number_at(events[i], "at_ms"), now_ms, true),
                    printable(happened_text(events[i])), or_dash(text_at(events[i], "who"))});
    time_width = std::max(time_width, rows.back().front().size());
    who_width = std::max(who_width, rows.back().back().size());
  }
  const std::size_t others = time_width + who_width + kBetweenColumns;
  Table table({{"TIME"}, {"EVENT", Align::kProse}, {"WHO"}});
  for (std::vector<std::string>& cells : rows) {
    cells[1] = clipped(cells[1], columns >= others + kEventLeast ? columns - others : 0);
    table.row(std::move(cells));
  }
  return table;
}

// ---- the screen ----

// A table, its titles bold; rows before `from` and beyond `most` are left out.
void add_table(std::vector<TopLine>& lines, Table table, std::size_t columns, std::size_t from = 0,
               std::size_t most = static_cast<std::size_t>(-1)) {
  if (table.empty()) {
    return;
  }
  if (columns > 0) {
    table.drop_columns_beyond(columns);
  }
  std::istringstream text(table.text());
  std::string line;
  std::getline(text, line);
  lines.push_back({.text = clipped(line, columns), .bold = true});
  for (std::size_t i = 0; std::getline(text, line); ++i) {
    if (i >= from && i - from < most) {
      lines.push_back({.text = clipped(line, columns)});
    }
  }
}

// The limits that the table leaves out; `below`: those that scrolling would show.
std::string left_out_text(const json& figures, std::size_t below) {
  std::string text = below == 0 ? "" : std::to_string(below) + " more below";
  const auto add = [&text](const std::string& part) { text += (text.empty() ? "" : "; ") + part; };
  if (flag_at(figures, "limits_incomplete")) {
    add(printable(lacks_limits_text(text_at(figures, "node"))));
  }
  if (const auto unlisted = static_cast<long long>(number_at(figures, "unlisted_limits"))) {
    add(std::to_string(unlisted) + " less busy not listed");
  }
  if (const auto idle = static_cast<long long>(number_at(figures, "idle_limits"))) {
    add(amount_of(idle, "limit", "limits") + " had no requests " +
        (flag_at(figures, "idle_since_start") ? "since this node started" : "in the last hour"));
  }
  return text.empty() && list_at(figures, "limits").empty() && !figures.contains("throttle")
             ? "no limits; declare some with `brigade limit apply FILE`"
             : text;
}

// Those of the first limits, with an empty line above.
std::vector<TopLine> adaptation_lines(const std::vector<json>& limits, const TopScreen& screen) {
  std::vector<TopLine> lines;
  const std::size_t most = screen.rows == 0 ? static_cast<std::size_t>(-1) : screen.rows / 6;
  if (const Table table = adaptation_table(limits); !table.empty() && most > 0) {
    lines.emplace_back();
    add_table(lines, table, screen.columns, 0, most);
  }
  return lines;
}

}  // namespace

std::vector<TopLine> top_lines(const json& figures, const TopScreen& screen) {
  const double now_ms = number_at(figures, "as_of_ms");
  const std::vector<json> limits = in_order(rows_of(figures), screen.order);
  const std::vector<TopLine> adaptation = adaptation_lines(limits, screen);
  std::vector<json> members = list_at(figures, "members");
  std::erase_if(members, is_guest_and_well);
  const std::vector<json> events = grouped_events(list_at(figures, "events"));
  const bool endless = screen.rows == 0;
  const std::size_t nodes_most =
      endless ? kNodesWithoutScreen : std::min(members.size(), screen.rows / 5);
  const std::size_t events_most =
      endless ? kEventsWithoutScreen : std::min(events.size(), screen.rows / 5);
  // Titles and what stands between tables.
  constexpr std::size_t kAround = 8;
  const std::size_t taken = nodes_most + events_most + adaptation.size() + kAround;
  const std::size_t limits_most = endless               ? limits.size()
                                  : screen.rows > taken ? screen.rows - taken
                                                        : 1;
  const std::size_t skipped =
      std::min(screen.skipped, limits.size() - std::min(limits.size(), limits_most));

  std::vector<TopLine> lines;
  lines.push_back({.text = clipped(printable(health_text(figures)), screen.columns), .bold = true});
  lines.push_back({.text = clipped(printable(text_at(figures, "cluster") + ", seen from " +
                                             text_at(figures, "node") + " at " +
                                             moment_text(now_ms, now_ms, true)),
                                   screen.columns)});
  lines.push_back({});
  add_table(lines, pressed_table(limits, screen.columns), screen.columns, skipped, limits_most);
  const std::size_t below = limits.size() - std::min(limits.size(), skipped + limits_most);
  if (const std::string rest = left_out_text(figures, below); !rest.empty()) {
    lines.push_back({.text = clipped(rest, screen.columns)});
  }
  lines.insert(lines.end(), adaptation.begin(), adaptation.end());
  lines.push_back({});
  add_table(lines, nodes_table(members, nodes_most, now_ms), screen.columns);
  if (events_most > 0 && !events.empty()) {
    lines.push_back({});
    add_table(lines, happenings_table(events, events_most, now_ms, screen.columns), screen.columns);
  }
  if (!endless) {
    lines.resize(std::min(lines.size(), screen.rows));
  }
  return lines;
}

}  // namespace brigade::cli
