#include "recording/log_layout.h"

#include <algorithm>
#include <array>
#include <functional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/value_text.h"
#include "recording/access_log.h"
#include "recording/json_line.h"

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
constexpr auto kOriginNames =
    std::to_array<std::string_view>({"hostname", "pid", "req.remotePort"});

// Applications log several messages for a request, each with its id. An id that comes again with
// its first message is another request's: a client has repeated it, or the server has restarted.
class RecentRequests {
 public:
  // Whether an earlier line has told of this line's request.
  bool repeats(const std::vector<Field>& fields, std::string_view key) {
    const std::string id = values_of(fields, kRequestIdNames);
    if (id.find_first_not_of("-\n") == std::string::npos) {
      return false;
    }
    if (newer_.size() == kKept) {
      older_ = std::exchange(newer_, {});
    }
    const std::hash<std::string> hash;
    const std::size_t request = hash((id + values_of(fields, kOriginNames)).append(key));
    const std::size_t message = hash(values_of(fields, kMessageNames));
    newer_.insert(older_.extract(request));
    return newer_.try_emplace(request, message).first->second != message;
  }

 private:
  static constexpr std::size_t kKept = 10'000;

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

  // The first message of each request, both as hashes.
  std::unordered_map<std::size_t, std::size_t> newer_;
  std::unordered_map<std::size_t, std::size_t> older_;
};

// Turns the lines of a log into fields.
class LogParser {
 public:
  LogParser(LogFormat format, const FieldChooser& chooser)
      : format_(format), details_(chooser.names_any()) {}

  // From now on other fields may be left out.
  void want_only(const FieldNames& names) {
    wanted_ = {names.time, names.key, names.amount, names.priority, names.time_of_day, "logger"};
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
  LogLayout(LogFormat format, const FieldNames& names, const FieldChooser& chooser)
      : parser_(format, chooser), is_trace_(chooser.content() == Content::kTrace) {
    traits_ = {.format = format == LogFormat::kAccess ? "an access log"
                         : format == LogFormat::kJson ? "JSON lines"
                                                      : "a text log",
               .names = names,
               .has_address_keys = is_address_field(names.key) || position_in(names.key) ||
                                   (format == LogFormat::kAccess && names.key == "client")};
    parser_.want_only(names);
  }

  std::optional<Problem> read(std::size_t number, std::string_view line,
                              RecordTexts& texts) override {
    if (number == 1) {
      requests_ = {};
    }
    if (base::trim_blanks(line).empty()) {
      return Problem{};
    }
    const FieldNames& names = traits_.names;
    const bool parsed = parser_.parse(line);
    const Field* const time = field_named(parser_.fields(), names.time);
    const Field* const key = names.key.empty() ? nullptr : field_named(parser_.fields(), names.key);
    const Field* const amount =
        names.amount.empty() ? nullptr : field_named(parser_.fields(), names.amount);
    if (!parsed || time == nullptr) {
      return Problem{Problem::Kind::kNoRecord, excerpt(line)};
    }
    if (key == nullptr && !names.key.empty()) {
      return Problem{Problem::Kind::kNoRecord, "no " + excerpt(names.key) + " in " + excerpt(line)};
    }
    texts = {.time = base::trim_blanks(time->value), .key = {}, .amount = {}};
    if (!names.time_of_day.empty()) {
      const Field* const clock = field_named(parser_.fields(), names.time_of_day);
      if (clock == nullptr) {
        return Problem{Problem::Kind::kNoRecord,
                       "no " + excerpt(names.time_of_day) + " in " + excerpt(line)};
      }
      texts.time = joined_time_.assign(texts.time).append(" ").append(clock->value);
    }
    if (key != nullptr) {
      texts.key = key->value.empty() ? kNoClient : std::string_view(key->value);
    }
    // A cost may be known only in a request's last line.
    if (is_trace_ && requests_.repeats(parser_.fields(), texts.key) && amount == nullptr) {
      return Problem{Problem::Kind::kNoRecord, "the same request again in " + excerpt(line)};
    }
    if (amount != nullptr) {
      // The common log format writes "-" for no bytes.
      texts.amount = is_trace_ && amount->value == "-" ? "0" : base::trim_blanks(amount->value);
    }
    if (!names.priority.empty()) {
      const Field* const priority = field_named(parser_.fields(), names.priority);
      texts.priority = priority == nullptr ? "" : base::trim_blanks(priority->value);
    }
    return std::nullopt;
  }

 private:
  LogParser parser_;
  bool is_trace_;
  RecentRequests requests_;
  std::string joined_time_;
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
  LogParser parser(LogFormat::kWords, chooser);
  return std::any_of(sample.begin(), sample.end(), [&](const std::string& line) {
    return parser.parse(line) && time_among(parser.fields(), chooser);
  });
}

LayoutResult log_layout(LogFormat format, std::span<const std::string> sample,
                        const FieldChooser& chooser) {
  LogParser parser(format, chooser);
  BestField time;
  std::string time_of_day;
  BestField key;
  BestField amount;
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
      amount.consider(chooser.find(Role::kAmount, fields), fields);
      priority.consider(chooser.find(Role::kPriority, fields), fields);
    }
  }
  if (const auto match = chooser.find(Role::kTime, richest); match && time.name.empty()) {
    const Field& field = richest[match->index];
    return error_at(richest_index, "field " + excerpt(field.name) + ": " + kExpectedTime +
                                       ", got " + excerpt(field.value));
  }
  const bool needs_amount =
      chooser.content() == Content::kSeries || !chooser.named(Role::kAmount).empty();
  if (time.name.empty() || (key.name.empty() && !chooser.named(Role::kKey).empty()) ||
      (amount.name.empty() && needs_amount)) {
    const Role role = time.name.empty()                     ? Role::kTime
                      : amount.name.empty() && needs_amount ? Role::kAmount
                                                            : Role::kKey;
    return error_at(richest_index, chooser.missing(role, richest));
  }
  if (priority.name.empty() && !chooser.named(Role::kPriority).empty()) {
    return error_at(richest_index, chooser.missing(Role::kPriority, richest));
  }
  const FieldNames names{.time = time.name,
                         .key = key.name,
                         .amount = amount.name,
                         .priority = priority.name,
                         .time_of_day = time_of_day};
  return {std::make_unique<LogLayout>(format, names, chooser)};
}

}  // namespace brigade::recording
