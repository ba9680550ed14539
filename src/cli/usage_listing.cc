#include "cli/usage_listing.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "cli/answer_text.h"
#include "cli/table.h"
#include "recording/plan_file.h"

namespace brigade::cli {
namespace {

constexpr std::array<const char*, 6> kCsvAmounts{"used",           "error", "previous",
                                                 "previous_error", "quota", "remaining"};

// Empty if `ms` is null.
std::string usage_time(const json& ms, const char* format) {
  return ms.is_number_integer() ? utc_text(ms.get<double>(), format) : "";
}

std::string usage_minute(const json& ms) {
  return usage_time(ms, "%F %R");
}

std::string usage_cell(const json& key, const char* field) {
  return at(key, field).is_number() ? number_text(number_at(key, field)) : "-";
}

std::string usage_key_cell(const json& key) {
  if (at(key, "key").is_string()) {
    return shown_key(text_at(key, "key") + (flag_at(key, "cut") ? "..." : ""));
  }
  return at(key, "hash").is_string() ? "(hash " + text_at(key, "hash") + ")" : "(all)";
}

std::string runs_out_cell(const json& key) {
  if (!at(key, "quota").is_number()) {
    return flag_at(key, "exempt") ? "exempt" : "-";
  }
  if (number_at(key, "quota") == 0) {
    return "blocked";
  }
  return number_at(key, "remaining") <= 0 ? "used up"
                                          : or_dash(usage_minute(at(key, "runs_out_ms")));
}

}  // namespace

std::string csv_key(std::string_view key) {
  // Escaping turns a leading tab or carriage return into a backslash and a letter.
  const std::string text = printable(key) == key ? std::string(key) : printable_key(key);
  std::string field = "\"";
  for (const char c : recording::guard_formulas(text)) {
    field.append(c == '"' ? 2 : 1, c);
  }
  return field + '"';
}

bool SharedTime::narrow_to(const json& page) {
  begins_ms_ = std::max(begins_ms_, number_at(at(page, "window"), "begins_ms"));
  ends_ms_ = std::min(ends_ms_, number_at(at(page, "window"), "ends_ms"));
  return begins_ms_ < ends_ms_;
}

std::string UsageListing::add(json page) {
  exact_ = exact_ && flag_at(page, "exact");
  for (std::string& note : texts_at(page, "notes")) {
    if (!std::ranges::contains(notes_, note)) {
      notes_.push_back(std::move(note));
    }
  }
  std::string out = keys_.size() >= kSortedMax ? flush() : "";
  if (json& keys = page["keys"]; keys.is_array()) {
    std::ranges::move(keys.get_ref<json::array_t&>(), std::back_inserter(keys_));
  }
  if (head_.is_null()) {
    for (const char* field : {"keys", "next", "exact", "notes"}) {
      page.erase(field);
    }
    head_ = std::move(page);
  }
  return out;
}

std::string UsageListing::opening() const {
  switch (format_) {
    case Format::kJson: {
      std::string text = head_.dump();
      text.pop_back();
      return text + (head_.empty() ? "" : ",") + "\"keys\":[";
    }
    case Format::kCsv: {
      std::string text = "key,hash";
      for (const char* field : kCsvAmounts) {
        text.append(",").append(field);
      }
      return text + ",runs_out,window_begins,window_ends\n";
    }
    case Format::kCurrentBill:
    case Format::kPreviousBill:
      return "";
    case Format::kTable:
      break;
  }
  const json& window = at(head_, "window");
  return printable(text_at(head_, "limit")) +
         (text_at(head_, "source") == "sketch" ? ", estimates for the largest users from "
                                               : ", window from ") +
         usage_minute(at(window, "begins_ms")) + " to " + usage_minute(at(window, "ends_ms")) +
         " UTC\n";
}

std::string UsageListing::csv_line(const json& key) const {
  std::string line = at(key, "key").is_string() ? csv_key(text_at(key, "key")) : "";
  line += ',' + printable(text_at(key, "hash"));
  for (const char* field : kCsvAmounts) {
    line += ',';
    line += at(key, field).is_number() ? at(key, field).dump() : "";
  }
  const json& window = window_of(key, "window");
  for (const json* ms :
       {&at(key, "runs_out_ms"), &at(window, "begins_ms"), &at(window, "ends_ms")}) {
    line += ',' + usage_time(*ms, "%FT%TZ");
  }
  return line + '\n';
}

std::string UsageListing::billed(const char* field) const {
  if (format_ != Format::kPreviousBill) {
    return field;
  }
  return std::string_view(field) == "used" ? "previous" : std::string("previous_") + field;
}

std::string UsageListing::bill_line(const json& key) const {
  if (number_at(key, billed("used").c_str()) <= 0) {
    return "";
  }
  std::string line = csv_key(text_at(head_, "limit")) + ',';
  line += at(key, "key").is_string() ? csv_key(text_at(key, "key")) : "";
  line += ',' + printable(text_at(key, "hash"));
  for (const char* end : {"begins_ms", "ends_ms"}) {
    line += ',' + usage_time(at(window_of(key, billed("window").c_str()), end), "%FT%TZ");
  }
  for (const char* field : {"used", "error", "credit_used", "overage"}) {
    const json& amount = at(key, billed(field).c_str());
    line += ',' + (amount.is_number() ? amount.dump() : "0");
  }
  const json& terms = at(key, billed("terms").c_str());
  line += ',' + (at(terms, "plan").is_string() ? csv_key(text_at(terms, "plan")) : "");
  line += ',' + (at(terms, "quota").is_number() ? at(terms, "quota").dump() : "");
  return line + '\n';
}

std::string UsageListing::table() const {
  const bool windows = text_at(head_, "source") != "sketch";
  const auto any_has = [&](const char* field) {
    return std::ranges::any_of(keys_, [&](const json& key) { return number_at(key, field) > 0; });
  };
  const bool errs = any_has("error");
  const bool erred = any_has("previous_error");
  std::vector<Column> columns{{"KEY"}};
  std::vector<const char*> fields;
  const auto add_column = [&](bool shown, const char* title, const char* field) {
    if (shown) {
      columns.push_back({title, Align::kRight});
      fields.push_back(field);
    }
  };
  add_column(true, "USED", "used");
  add_column(errs, "ERROR", "error");
  add_column(any_has("overage"), "OVERAGE", "overage");
  add_column(windows, "PREVIOUS", "previous");
  add_column(erred, "ERROR", "previous_error");
  add_column(any_has("previous_overage"), "OVERAGE", "previous_overage");
  add_column(windows, "QUOTA", "quota");
  add_column(any_has("credit"), "CREDIT", "credit");
  add_column(windows, "LEFT", "remaining");
  const bool has_own_windows =
      std::ranges::any_of(keys_, [](const json& key) { return at(key, "window").is_object(); });
  if (has_own_windows) {
    columns.push_back({"WINDOW ENDS"});
  }
  if (windows) {
    columns.push_back({"RUNS OUT"});
  }
  Table table(std::move(columns));
  for (const json& key : keys_) {
    std::vector<std::string> cells{usage_key_cell(key)};
    for (const char* field : fields) {
      cells.push_back(usage_cell(key, field));
    }
    if (has_own_windows) {
      cells.push_back(usage_minute(at(window_of(key, "window"), "ends_ms")));
    }
    cells.push_back(runs_out_cell(key));
    table.row(std::move(cells));
  }
  return table.empty() ? "" : table.text();
}

std::string UsageListing::flush() {
  std::vector<std::pair<double, json>> sorted;
  sorted.reserve(keys_.size());
  for (json& key : keys_) {
    const double used = number_at(key, billed("used").c_str());
    sorted.emplace_back(used, std::move(key));
  }
  std::ranges::stable_sort(sorted, [](const auto& a, const auto& b) { return a.first > b.first; });
  std::ranges::transform(sorted, keys_.begin(), [](auto& one) { return std::move(one.second); });

  std::string out = printed_ == 0 ? opening() : "";
  if (format_ == Format::kTable) {
    out += table();
  }
  for (const json& key : keys_) {
    if (format_ == Format::kCsv) {
      out += csv_line(key);
    } else if (is_bill()) {
      const std::string line = bill_line(key);
      has_billed_ = has_billed_ || !line.empty();
      const bool has_quota = at(at(key, billed("terms").c_str()), "quota").is_number();
      without_quota_ += line.empty() || has_quota || flag_at(key, "exempt") ? 0U : 1U;
      out += line;
    } else if (format_ == Format::kJson) {
      out += (printed_ == 0 ? "\n" : ",\n") + key.dump();
    }
    ++printed_;
  }
  keys_.clear();
  return out;
}

Outcome UsageListing::finish() {
  Outcome outcome{.out = flush(), .err = warnings_text(texts_at(head_, "warnings"))};
  if (format_ == Format::kJson) {
    outcome.out +=
        "\n],\"exact\":" + json(exact_).dump() + ",\"notes\":" + json(notes_).dump() + "}\n";
    return outcome;
  }
  std::string& remarks = format_ == Format::kTable ? outcome.out : outcome.err;
  if (format_ == Format::kTable && printed_ == 0) {
    remarks += filtered_ ? "No key has used so much.\n" : "No key has used it.\n";
  } else if (format_ == Format::kTable && exact_) {
    remarks += "These figures are exact.\n";
  }
  const std::string about = is_bill() ? printable(text_at(head_, "limit")) + ": " : "";
  if (is_bill() && !has_billed_ && at(head_, billed("window").c_str()).is_null()) {
    remarks += about + "It had no window before this one.\n";
  }
  if (without_quota_ > 0) {
    remarks += about + "The plan and quota of " + std::to_string(without_quota_) +
               (without_quota_ == 1 ? " key" : " keys") +
               " are not known: an earlier release counted the use, or no quota applied to it.\n";
  }
  for (const std::string& note : notes_) {
    remarks += about + printable(note) + '\n';
  }
  return outcome;
}

}  // namespace brigade::cli
