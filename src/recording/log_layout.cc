#include "recording/log_layout.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/value_text.h"
#include "recording/access_log.h"
#include "recording/cost_choice.h"
#include "recording/json_line.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

const Field* field_named(const std::vector<Field>& fields, std::string_view name) {
  const auto found = std::find_if(fields.begin(), fields.end(),
                                  [&](const Field& one) { return one.name == name; });
  return found == fields.end() ? nullptr : &*found;
}

// Docker stores each line of a container as {"log":"...","stream":"stdout","time":"..."}.
std::string_view without_docker_wrapper(std::string_view line, std::string& kept) {
  std::vector<Field> fields;
  if (!line.starts_with(R"({"log":")") || !add_json_fields(line, {}, fields) ||
      field_named(fields, "stream") == nullptr) {
    return line;
  }
  kept = std::move(fields.front().value);
  return std::string_view(kept).substr(0, kept.find_last_not_of("\r\n") + 1);
}

// Caddy logs the request again with each error, under another logger.
bool is_other_caddy_logger(std::string_view logger) {
  return logger.starts_with("http.") && !logger.starts_with("http.log.access");
}

// The object may follow a prefix: that of syslog or a container runtime, or the time, level, logger
// and message of Caddy's console format, which are separated by tabs.
bool add_json_log_fields(std::string_view line, std::span<const std::string> wanted,
                         std::vector<Field>& fields) {
  line = base::trim_blanks(line);
  line.remove_suffix(line.ends_with(',') ? 1 : 0);
  const std::size_t open = line.find('{');
  if (open == std::string_view::npos || !line.ends_with('}') || line.starts_with("//") ||
      line.starts_with('#') || (open > 0 && line[open - 1] != ' ' && line[open - 1] != '\t') ||
      !add_json_fields(line.substr(open), wanted, fields)) {
    return false;
  }
  const std::string_view prefix = line.substr(0, open);
  if (const std::string_view time = prefix.substr(0, prefix.find('\t'));
      time.size() < prefix.size() && is_time(time)) {
    fields.push_back({.name = "ts", .value = std::string(time)});
  }
  if (const std::size_t logger = prefix.find("\thttp."); logger != std::string_view::npos) {
    fields.push_back({.name = "logger", .value = std::string(prefix.substr(logger + 1))});
  }
  return true;
}

constexpr auto kRequestIdNames =
    std::to_array<std::string_view>({"reqId", "req.id", "req_id", "requestId", "request_id"});
constexpr auto kMessageNames = std::to_array<std::string_view>({"msg", "message", "event"});
// Where ids are counted up, each process has the same ones.
constexpr auto kOriginNames = std::to_array<std::string_view>({"hostname", "pid"});
constexpr auto kPortNames = std::to_array<std::string_view>({"req.remotePort"});

// Applications log several messages for a request, each with its id. An id that comes again with
// its first message is another request's: a client has repeated it, or the server has restarted.
class RecentRequests {
 public:
  struct Request {
    std::size_t index = 0;             // of its record
    std::size_t message = 0;           // the hash of its first one
    std::vector<std::string> amounts;  // the last value of each part of its cost
  };

  // The request that an earlier line has told of, or null. A line without a key is matched by its
  // id alone: Fastify names the client only in a request's first line.
  Request* earlier(const std::vector<Field>& fields, std::optional<std::string_view> key,
                   bool has_cost) {
    const std::string id = values_of(fields, kRequestIdNames);
    has_id_ = id.find_first_not_of("-\n") != std::string::npos;
    if (!has_id_) {
      return nullptr;
    }
    if (newer_.size() >= kKept) {
      older_ = std::exchange(newer_, {});
    }
    const std::hash<std::string> hash;
    const std::string origin = id + values_of(fields, kOriginNames);
    const std::string message = values_of(fields, kMessageNames);
    by_id_ = hash(origin);
    by_key_ = hash((origin + values_of(fields, kPortNames)).append(key.value_or("")) + "\n");
    message_ = hash(message);
    const std::size_t name = key ? by_key_ : by_id_;
    newer_.insert(older_.extract(name));
    const auto found = newer_.find(name);
    // Lines without a message cannot be told apart, and adding up their costs would double them.
    const bool repeats = found != newer_.end() &&
                         (found->second->message != message_ || (message.empty() && has_cost));
    return repeats ? found->second.get() : nullptr;
  }

  // The line that was last asked about begins a request.
  void begin(std::size_t index, const std::vector<std::string>& amounts) {
    if (has_id_) {
      newer_[by_key_] = newer_[by_id_] = std::make_shared<Request>(index, message_, amounts);
    }
  }

 private:
  static constexpr std::size_t kKept = 20'000;  // two for each request

  static std::string values_of(const std::vector<Field>& fields,
                               std::span<const std::string_view> names) {
    std::string values;
    for (const std::string_view name : names) {
      if (const Field* const field = field_named(fields, name)) {
        values.append(field->value).append("\n");
      }
    }
    return values;
  }

  std::unordered_map<std::size_t, std::shared_ptr<Request>> newer_;
  std::unordered_map<std::size_t, std::shared_ptr<Request>> older_;
  // Of the last line. The numbers are hashes.
  bool has_id_ = false;
  std::size_t by_id_ = 0;
  std::size_t by_key_ = 0;
  std::size_t message_ = 0;
};

// Turns the lines of a log into fields.
class LogParser {
 public:
  // `details`: see add_access_fields.
  LogParser(LogFormat format, bool details) : format_(format), details_(details) {}

  // From now on other fields may be left out.
  void want_only(const FieldNames& names) {
    wanted_ = {names.time, names.key, names.priority, names.time_of_day, "logger"};
    wanted_.insert(wanted_.end(), names.amounts.begin(), names.amounts.end());
    wanted_.insert(wanted_.end(), kPortNames.begin(), kPortNames.end());
    wanted_.insert(wanted_.end(), kRequestIdNames.begin(), kRequestIdNames.end());
    wanted_.insert(wanted_.end(), kMessageNames.begin(), kMessageNames.end());
    wanted_.insert(wanted_.end(), kOriginNames.begin(), kOriginNames.end());
  }

  // False if the line is of another format, or no request.
  bool parse(std::string_view line) {
    fields_.clear();
    line = without_docker_wrapper(line, unwrapped_);
    if (format_ == LogFormat::kJson) {
      if (!add_json_log_fields(line, wanted_, fields_)) {
        return false;
      }
      const Field* const logger = field_named(fields_, "logger");
      return logger == nullptr || !is_other_caddy_logger(logger->value);
    }
    if (line.starts_with('#') ||
        (format_ == LogFormat::kAccess && !add_access_fields(line, details_, fields_))) {
      return false;
    }
    if (format_ == LogFormat::kWords || details_) {
      add_word_fields(line, fields_);
    }
    return true;
  }

  [[nodiscard]] const std::vector<Field>& fields() const { return fields_; }

 private:
  LogFormat format_;
  bool details_;
  std::vector<std::string> wanted_;
  std::vector<Field> fields_;
  std::string unwrapped_;
};

class LogLayout : public Layout {
 public:
  LogLayout(LogFormat format, const FieldNames& names, std::string unused,
            const FieldChooser& chooser)
      : parser_(format, chooser.names_any() || !names.amounts.empty()),
        is_trace_(chooser.content() == Content::kTrace) {
    traits_ = {.format = format == LogFormat::kAccess ? "an access log"
                         : format == LogFormat::kJson ? "JSON lines"
                                                      : "a text log",
               .names = names,
               .unused = std::move(unused),
               .has_address_keys = is_address_field(names.key) || position_in(names.key) ||
                                   (format == LogFormat::kAccess && names.key == "client")};
    parser_.want_only(names);
  }

  std::optional<Problem> read(std::size_t /*number*/, std::string_view line,
                              RecordTexts& texts) override {
    if (base::trim_blanks(line).empty()) {
      return Problem{};
    }
    const FieldNames& names = traits_.names;
    const bool parsed = parser_.parse(line);
    const Field* const time = field_named(parser_.fields(), names.time);
    const Field* const key = names.key.empty() ? nullptr : field_named(parser_.fields(), names.key);
    if (!parsed || time == nullptr) {
      return Problem{Problem::Kind::kNoRecord, excerpt(line)};
    }
    texts.time = base::trim_blanks(time->value);
    if (!names.time_of_day.empty()) {
      const Field* const clock = field_named(parser_.fields(), names.time_of_day);
      if (clock == nullptr) {
        return Problem{Problem::Kind::kNoRecord,
                       "no " + excerpt(names.time_of_day) + " in " + excerpt(line)};
      }
      texts.time = joined_time_.assign(texts.time).append(" ").append(clock->value);
    }
    texts.key = key == nullptr ? "" : key->value.empty() ? kNoClient : std::string_view(key->value);
    const bool lacks_key = key == nullptr && !names.key.empty();
    const bool has_cost = read_amounts();
    RecentRequests::Request* const earlier =
        is_trace_ ? requests_.earlier(parser_.fields(),
                                      lacks_key ? std::nullopt : std::optional(texts.key), has_cost)
                  : nullptr;
    if (lacks_key && (earlier == nullptr || !has_cost)) {
      return Problem{Problem::Kind::kNoRecord, "no " + excerpt(names.key) + " in " + excerpt(line)};
    }
    if (earlier != nullptr && !has_cost) {
      return Problem{Problem::Kind::kNoRecord, "the same request again in " + excerpt(line)};
    }
    // A stream's input tokens may be in its first line, and its output tokens in its last.
    for (std::size_t i = 0; earlier != nullptr && i < amounts_.size(); ++i) {
      amounts_[i] = earlier->amounts[i] = amounts_[i].empty() ? earlier->amounts[i] : amounts_[i];
    }
    texts.amounts.assign(amounts_.begin(), amounts_.end());
    texts.replaces = earlier == nullptr ? std::nullopt : std::optional(earlier->index);
    if (!names.priority.empty()) {
      const Field* const priority = field_named(parser_.fields(), names.priority);
      texts.priority = priority == nullptr ? "" : base::trim_blanks(priority->value);
    }
    return std::nullopt;
  }

  void taken(std::size_t index) override { requests_.begin(index, amounts_); }

 private:
  // Whether the line has any.
  bool read_amounts() {
    amounts_.clear();
    for (const std::string& name : traits_.names.amounts) {
      const Field* const amount = field_named(parser_.fields(), name);
      const std::string_view text = amount == nullptr ? "" : base::trim_blanks(amount->value);
      // The common log format writes "-" for no bytes.
      amounts_.emplace_back(is_trace_ && text == "-" ? "0" : text);
    }
    return !std::ranges::all_of(amounts_, &std::string::empty);
  }

  LogParser parser_;
  bool is_trace_;
  RecentRequests requests_;
  std::string joined_time_;
  std::vector<std::string> amounts_;  // of the last line
};

// The best field for one role among all lines of a sample.
struct BestField {
  std::string name;
  std::size_t rank = 0;

  bool consider(const std::optional<Match>& match, const std::vector<Field>& fields) {
    if (!match || (!name.empty() && match->rank >= rank)) {
      return false;
    }
    name = fields[match->index].name;
    rank = match->rank;
    return true;
  }
};

std::optional<Match> time_among(const std::vector<Field>& fields, const FieldChooser& chooser) {
  const auto match = chooser.find(Role::kTime, fields);
  return match && is_time(base::trim_blanks(fields[match->index].value)) ? match : std::nullopt;
}

// The field that adds the time of day to a date, or else an empty name. `time` is the likeliest.
std::string time_of_day_among(const std::vector<Field>& fields, const Field& date) {
  std::string name;
  for (const Field& field : fields) {
    if (is_date_and_time(date.value, field.value) &&
        (name.empty() || name_stem(field.name) == "time")) {
      name = field.name;
    }
  }
  return name;
}

// The fields of a sample that may be its amount, each once.
std::vector<Field> amount_candidates(LogFormat format, std::span<const std::string> sample,
                                     const FieldChooser& chooser) {
  const bool guesses = chooser.content() == Content::kTrace && chooser.named(Role::kAmount).empty();
  LogParser parser(format, true);
  std::vector<Field> all;
  std::unordered_set<std::string> seen;
  for (const std::string& line : sample) {
    if (!parser.parse(line) || !time_among(parser.fields(), chooser)) {
      continue;
    }
    for (const Field& field : parser.fields()) {
      if (!seen.contains(field.name) && (!guesses || bears_on_cost(field))) {
        seen.insert(field.name);
        all.push_back(field);
      }
    }
  }
  return all;
}

// A log of several providers may have `total_tokens` in some lines, and only other counts in the
// rest, which would then cost 1.
base::Status check_cost_is_everywhere(LogFormat format, std::span<const std::string> sample,
                                      const std::vector<std::string>& chosen,
                                      std::vector<Field> candidates) {
  std::erase_if(candidates, [](const Field& one) { return !counts_tokens(one.name); });
  LogParser parser(format, true);
  const auto has = [&](const std::string& name) {
    const Field* const field = field_named(parser.fields(), name);
    return field != nullptr && is_number(base::trim_blanks(field->value));
  };
  for (std::size_t i = 0; i < sample.size() && candidates.size() > chosen.size(); ++i) {
    if (parser.parse(sample[i]) && std::ranges::none_of(chosen, has) &&
        std::ranges::any_of(candidates, has, &Field::name)) {
      return error_at(i, unclear_cost(std::move(candidates)).message);
    }
  }
  return base::ok();
}

// Completes `names` with the amount. An error names the line with this index.
LayoutResult layout_with_amounts(LogFormat format, std::span<const std::string> sample,
                                 std::size_t index, FieldNames names, const FieldChooser& chooser) {
  std::vector<Field> fields = amount_candidates(format, sample, chooser);
  const bool is_named = !chooser.named(Role::kAmount).empty();
  if (!is_named && chooser.content() == Content::kSeries) {
    const auto value = chooser.find(Role::kAmount, fields);
    if (!value) {
      return error_at(index, chooser.missing(Role::kAmount, fields));
    }
    names.amounts = {fields[value->index].name};
    return {std::make_unique<LogLayout>(format, names, "", chooser)};
  }
  const auto chosen = is_named ? chooser.named_amounts(fields) : guess_cost(fields);
  if (!chosen) {
    return error_at(index, chosen.error().message);
  }
  for (const std::size_t one : *chosen) {
    names.amounts.push_back(fields[one].name);
  }
  if (const auto status =
          is_named ? base::ok() : check_cost_is_everywhere(format, sample, names.amounts, fields);
      !status) {
    return status.error();
  }
  // Where no name was known, the user may find the cost among the other numbers.
  std::erase_if(fields, [&](const Field& one) {
    return is_named || !names.amounts.empty() || format == LogFormat::kAccess ||
           position_in(one.name) || !is_number(one.value) || one.name == names.time ||
           one.name == names.key;
  });
  return {std::make_unique<LogLayout>(format, names, listed_names(fields), chooser)};
}

}  // namespace

std::optional<LogFormat> known_log_format(std::string_view line) {
  std::string unwrapped;
  line = without_docker_wrapper(line, unwrapped);
  std::vector<Field> fields;
  // The object of a JSON line may quote a line of an access log, and a request may end in JSON.
  if (!line.starts_with('{') && !line.starts_with('#') && add_access_fields(line, false, fields)) {
    return LogFormat::kAccess;
  }
  const bool is_json = add_json_log_fields(line, {}, fields) && !fields.empty();
  return is_json ? std::optional(LogFormat::kJson) : std::nullopt;
}

bool has_word_times(std::span<const std::string> sample, const FieldChooser& chooser) {
  LogParser parser(LogFormat::kWords, true);
  return std::any_of(sample.begin(), sample.end(), [&](const std::string& line) {
    return parser.parse(line) && time_among(parser.fields(), chooser);
  });
}

LayoutResult log_layout(LogFormat format, std::span<const std::string> sample,
                        const FieldChooser& chooser) {
  LogParser parser(format, chooser.names_any());
  BestField time;
  std::string time_of_day;
  BestField key;
  BestField priority;
  std::vector<Field> richest;  // the line with the most fields, for an error
  std::size_t richest_index = 0;
  for (std::size_t i = 0; i < sample.size(); ++i) {
    if (!parser.parse(sample[i])) {
      continue;
    }
    const std::vector<Field>& fields = parser.fields();
    if (fields.size() > richest.size()) {
      richest = fields;
      richest_index = i;
    }
    if (const auto match = time_among(fields, chooser)) {
      // The lines that have the key are the requests, so their time counts.
      if (key.consider(chooser.find(Role::kKey, fields), fields)) {
        time = {};
      }
      if ((key.name.empty() || field_named(fields, key.name) != nullptr) &&
          time.consider(match, fields)) {
        time_of_day = time_of_day_among(fields, fields[match->index]);
      }
      priority.consider(chooser.find(Role::kPriority, fields), fields);
    }
  }
  if (const auto match = chooser.find(Role::kTime, richest); match && time.name.empty()) {
    const Field& field = richest[match->index];
    return error_at(richest_index, "field " + excerpt(field.name) + ": " + kExpectedTime +
                                       ", got " + excerpt(field.value));
  }
  if (time.name.empty() || (key.name.empty() && !chooser.named(Role::kKey).empty())) {
    const Role role = time.name.empty() ? Role::kTime : Role::kKey;
    return error_at(richest_index, chooser.missing(role, richest));
  }
  if (priority.name.empty() && !chooser.named(Role::kPriority).empty()) {
    return error_at(richest_index, chooser.missing(Role::kPriority, richest));
  }
  const FieldNames names{.time = time.name,
                         .key = key.name,
                         .amounts = {},
                         .priority = priority.name,
                         .time_of_day = time_of_day};
  return layout_with_amounts(format, sample, richest_index, names, chooser);
}

}  // namespace brigade::recording
