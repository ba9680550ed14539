#include "recording/field_choice.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <ranges>
#include <utility>

#include "base/printable.h"
#include "base/value_text.h"
#include "recording/cost_choice.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

// Stems of names, the best first. A request's start is better than the time of its log line.
constexpr auto kTimeStems = std::to_array<std::string_view>(
    {"t",         "startutc", "starttime",   "startlocal",    "msec",
     "timestamp", "ts",       "timeiso8601", "datetime",      "time",
     "timelocal", "timeutc",  "timemillis",  "eventtime",     "requestdate",
     "createdat", "epoch",    "unixtime",    "unixtimestamp", "date",
     "day",       "seconds"});
constexpr auto kAddressStems =
    std::to_array<std::string_view>({"clientip",
                                     "requestclientip",
                                     "clienthost",
                                     "remoteaddr",
                                     "remoteip",
                                     "requestremoteip",
                                     "requestremoteaddr",
                                     "remoteaddress",
                                     "downstreamremoteaddresswithoutport",
                                     "downstreamremoteaddress",
                                     "clientaddr",
                                     "clientaddress",
                                     "remotehost",
                                     "httprequestremoteip",
                                     "sourceip",
                                     "srcip",
                                     "cip",
                                     "ip",
                                     "ipaddress",
                                     "xforwardedfor",
                                     "httpxforwardedfor"});
// Objects in which loggers describe a request. An address in another, such as `host.ip` or
// `req.headers.client-ip`, may be the server's, or whatever a visitor has sent.
constexpr auto kRequestObjects = std::to_array<std::string_view>(
    {"req", "request", "http", "httprequest", "network", "connection", "socket", "meta", "context",
     "extra", "fields", "attributes", "properties", "span"});
constexpr std::size_t kObjectsAroundMax = 3;
constexpr auto kOtherKeyStems =
    std::to_array<std::string_view>({"client", "clientid", "apikey", "user", "userid", "username",
                                     "tenant", "tenantid", "customer", "customerid"});

std::optional<std::size_t> place_among(std::span<const std::string_view> stems,
                                       std::string_view stem) {
  const auto found = std::find(stems.begin(), stems.end(), stem);
  return found == stems.end() ? std::nullopt : std::optional<std::size_t>(found - stems.begin());
}

// The name without its unit or its remark in brackets, and that unit or remark.
std::pair<std::string_view, std::string_view> split_unit(std::string_view name) {
  if (const std::size_t open = name.find_first_of("([");
      open != std::string_view::npos && open > 0) {
    const std::string_view inside = name.substr(open + 1);
    return {name.substr(0, open), inside.substr(0, inside.find_first_of(")]"))};
  }
  const std::size_t last = name.find_last_of("_ -./");
  if (last != std::string_view::npos && unit_called(name.substr(last + 1)).count() != 0) {
    return {name.substr(0, last), name.substr(last + 1)};
  }
  return {name, {}};
}

// The rank of a name for a client's address. It is worse for each request's object around it.
std::optional<std::size_t> address_rank(std::string_view name) {
  for (std::size_t depth = 0;; ++depth) {
    if (const auto place = place_among(kAddressStems, name_stem(name))) {
      return depth * kAddressStems.size() + *place;
    }
    const std::size_t dot = name.find('.');
    if (dot == std::string_view::npos || depth == kObjectsAroundMax ||
        !place_among(kRequestObjects, letters_of(name.substr(0, dot)))) {
      return std::nullopt;
    }
    name.remove_prefix(dot + 1);
  }
}

bool is_date_or_epoch(std::string_view text) {
  constexpr std::size_t kEpochDigits = 9;
  return parse_date(text) ||
         (is_number(text) && text.substr(0, text.find_first_of(".,")).size() >= kEpochDigits);
}

}  // namespace

std::optional<std::size_t> FieldChooser::rank(Role role, const Field& field) const {
  if (const std::string& wanted = named(role); !wanted.empty()) {
    if (field.name == wanted) {
      return 0;
    }
    return letters_of(field.name) == letters_of(wanted) ? std::optional<std::size_t>(1)
                                                        : std::nullopt;
  }
  const std::string stem = name_stem(field.name);
  if (role == Role::kTime) {
    const auto place = place_among(kTimeStems, stem);
    if (!place || *place == 0 || is_date_or_epoch(field.value)) {
      return place;
    }
    return *place + kTimeStems.size() * (is_time(field.value) ? 1 : 2);
  }
  if (content_ == Content::kSeries) {
    return role == Role::kAmount && stem == "value" ? std::optional<std::size_t>(0) : std::nullopt;
  }
  if (role == Role::kPriority) {
    const bool is_wanted = !options_.priorities.empty() && stem == "priority";
    return is_wanted ? std::optional<std::size_t>(0) : std::nullopt;
  }
  // This only helps to find a table's header. guess_cost chooses the cost.
  if (role == Role::kAmount) {
    return may_be_cost(field.name) ? std::optional<std::size_t>(0) : std::nullopt;
  }
  if (stem == "key") {
    return 0;
  }
  if (const auto place = address_rank(field.name)) {
    return 1 + *place;
  }
  const auto place = place_among(kOtherKeyStems, stem);
  constexpr std::size_t kAddressRanks = (1 + kObjectsAroundMax) * kAddressStems.size();
  return place ? std::optional(1 + kAddressRanks + *place) : std::nullopt;
}

std::optional<Match> FieldChooser::find(Role role, std::span<const Field> fields) const {
  std::optional<Match> best;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (const auto found = rank(role, fields[i]); found && (!best || *found < best->rank)) {
      best = Match{.index = i, .rank = *found};
    }
  }
  return best;
}

base::Result<std::vector<std::size_t>> FieldChooser::named_amounts(std::span<const Field> fields,
                                                                   std::size_t positions) const {
  const std::string& whole = options_.amount_field;
  // A column may be called "Input + Output".
  const bool is_one =
      content_ == Content::kSeries || std::ranges::contains(fields, whole, &Field::name);
  std::vector<std::size_t> found;
  if (!is_one && whole == "none") {
    return found;
  }
  for (const auto part : std::views::split(whole, is_one ? '\0' : '+')) {
    ReadOptions one;
    one.amount_field = base::trim_blanks(std::string_view(part));
    const FieldChooser chooser(content_, one);
    if (one.amount_field.empty()) {
      return base::Error{missing(Role::kAmount, fields)};
    }
    const std::size_t position = position_in(one.amount_field).value_or(positions);
    const auto match = chooser.find(Role::kAmount, fields);
    if (!match && position >= positions) {
      return base::Error{chooser.missing(Role::kAmount, fields)};
    }
    found.push_back(match ? match->index : position);
  }
  return found;
}

const std::string& FieldChooser::named(Role role) const {
  return role == Role::kTime     ? options_.time_field
         : role == Role::kKey    ? options_.key_field
         : role == Role::kAmount ? options_.amount_field
                                 : options_.priority_field;
}

bool FieldChooser::names_any() const {
  return !options_.time_field.empty() || !options_.key_field.empty() ||
         !options_.amount_field.empty() || !options_.priority_field.empty();
}

const char* FieldChooser::word(Role role) const {
  if (role == Role::kPriority) {
    return "priority";
  }
  const char* const amount = content_ == Content::kTrace ? "cost" : "value";
  return role == Role::kTime ? "time" : role == Role::kKey ? "key" : amount;
}

std::string FieldChooser::missing(Role role, std::span<const Field> fields) const {
  const std::string flag = std::string("--") + word(role) + "-field";
  if (named(role).empty()) {
    return std::string("cannot tell which of ") + listed_names(fields) + " is the " + word(role) +
           ": name it with " + flag;
  }
  return flag + " " + excerpt(named(role)) + " is none of " + listed_names(fields);
}

base::Duration unit_called(std::string_view word) {
  using std::chrono::hours, std::chrono::microseconds, std::chrono::minutes;
  constexpr std::array<std::pair<std::string_view, base::Duration>, 7> kUnits{{
      {" ns nanos nanoseconds ", base::Duration(1)},
      {" us µs micros microseconds ", microseconds(1)},
      {" ms msec millis milliseconds ", base::milliseconds(1)},
      {" s sec secs seconds ", base::seconds(1)},
      {" min mins minutes ", minutes(1)},
      {" h hours ", hours(1)},
      {" d days ", hours(24)},
  }};
  const std::string spaced = " " + base::ascii_lower(base::trim_blanks(word)) + " ";
  for (const auto& [names, unit] : kUnits) {
    if (names.contains(spaced)) {
      return unit;
    }
  }
  return base::Duration(0);
}

std::string letters_of(std::string_view name) {
  std::string letters = base::ascii_lower(name);
  std::erase_if(letters, [](char c) {
    return static_cast<unsigned char>(c) < 0x80 && !is_digit(c) && (c < 'a' || c > 'z');
  });
  return letters;
}

std::string name_stem(std::string_view name) {
  return letters_of(split_unit(name).first);
}

base::Duration unit_in_name(std::string_view name) {
  return unit_called(split_unit(name).second);
}

bool is_address_field(std::string_view name) {
  return address_rank(name).has_value();
}

std::optional<std::size_t> position_in(std::string_view field) {
  std::size_t position = 0;
  const char* const begin = field.data();
  const char* const end = begin + field.size();
  const bool whole = std::from_chars(begin, end, position).ptr == end;
  return whole && position > 0 ? std::optional(position - 1) : std::nullopt;
}

bool is_time(std::string_view text) {
  return is_number(text) || parse_date(text);
}

std::string excerpt(std::string_view text) {
  constexpr std::size_t kShown = 60;
  return "'" + base::shortened(base::escaped(text.substr(0, 5 * kShown)), kShown) + "'";
}

std::string listed_names(std::span<const Field> fields) {
  constexpr std::size_t kListed = 30;
  std::string names;
  for (const Field& field : fields.first(std::min(fields.size(), kListed))) {
    names += (names.empty() ? "" : ", ") + excerpt(field.name);
  }
  return fields.size() > kListed ? names + " and more" : names;
}

}  // namespace brigade::recording
