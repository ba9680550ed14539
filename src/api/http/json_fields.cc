#include "api/http/json_fields.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/duration_text.h"
#include "base/printable.h"
#include "base/value_text.h"

namespace brigade::api {
namespace {

using base::Error;
using base::Tokens;
using nlohmann::json;

constexpr std::size_t kDeepest = 8;

// Whole numbers exactly, others rounded up to a micro-token.
std::optional<Tokens> amount_of(const json& value) {
  if (value.is_number_unsigned()) {
    const auto whole = value.get<std::uint64_t>();
    constexpr auto kMost = static_cast<std::uint64_t>(Tokens::kMaxMicro / Tokens::kMicro);
    return whole <= kMost ? std::optional(Tokens::whole(static_cast<std::int64_t>(whole)))
                          : std::nullopt;
  }
  if (!value.is_number_float()) {
    return std::nullopt;
  }
  const double micro = value.get<double>() * Tokens::kMicro;
  if (!(micro >= 0) || micro > static_cast<double>(Tokens::kMaxMicro)) {
    return std::nullopt;
  }
  // 0.1 * 1e6 may come out a hair above 100000: that is no finer amount.
  const double nearest = std::round(micro);
  const double amount = std::abs(micro - nearest) < 1e-3 ? nearest : std::ceil(micro);
  return Tokens::micro(static_cast<std::int64_t>(amount));
}

// Builds a value from the events of json::sax_parse, and stops at the first mistake. The library's
// own builder either takes repeated keys or, with a callback, walks a list after each of its items.
class JsonBuilder {
 public:
  JsonBuilder(json& root, std::size_t values_max) : next_(&root), values_left_(values_max) {}

  [[nodiscard]] const std::string& mistake() const { return mistake_; }

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(std::int64_t value) { return add(value); }
  bool number_unsigned(std::uint64_t value) { return add(value); }
  bool number_float(double value, const std::string& /*text*/) { return add(value); }
  bool string(const std::string& text) { return add(text); }
  static bool binary(const json::binary_t& /*bytes*/) { return false; }
  bool start_object(std::size_t /*size*/) { return add(json::object()); }
  bool start_array(std::size_t /*size*/) { return add(json::array()); }
  bool end_object() { return end_array(); }
  bool end_array() {
    open_.pop_back();
    return true;
  }
  bool key(const std::string& name) {
    const auto [field, fresh] = open_.back()->get_ref<json::object_t&>().try_emplace(name);
    next_ = &field->second;
    return fresh || fail("'" + base::shortened(name, kNameMax) + "' is given twice");
  }
  bool parse_error(std::size_t /*at*/, const std::string& /*token*/,
                   const json::exception& /*error*/) {
    return fail("expected one valid JSON object");
  }

 private:
  bool add(json value) {
    if (open_.size() > kDeepest) {
      return fail("the JSON is nested too deeply");
    }
    if (values_left_-- == 0) {
      return fail(kTooManyJsonValues);
    }
    json& place =
        !open_.empty() && open_.back()->is_array() ? open_.back()->emplace_back() : *next_;
    place = std::move(value);
    if (place.is_structured()) {
      open_.push_back(&place);
    }
    return true;
  }
  bool fail(std::string what) {
    mistake_ = std::move(what);
    return false;
  }

  std::vector<json*> open_;  // only the last one grows, so the others do not move
  json* next_;               // the root, or the value of the latest key
  std::size_t values_left_;
  std::string mistake_;
};

}  // namespace

base::Result<json> parse_json_object(std::string_view text, bool bounded) {
  json value;
  JsonBuilder builder(value, bounded ? kJsonValuesMax : SIZE_MAX);
  if (!json::sax_parse(text, &builder)) {
    return Error{builder.mistake()};
  }
  if (!value.is_object()) {
    return Error{"expected a JSON object"};
  }
  return value;
}

JsonFields::JsonFields(const json& object, std::string what)
    : object_(object), what_(std::move(what)) {
  if (!object_.is_object()) {
    fail("expected a JSON object");
  }
}

void JsonFields::fail(const std::string& message) {
  if (!error_) {
    error_ = Error{what_ + ": " + message};
  }
}

const json* JsonFields::find(const char* key) {
  if (std::find(known_.begin(), known_.end(), key) == known_.end()) {
    known_.emplace_back(key);
  }
  if (!object_.is_object()) {
    return nullptr;
  }
  const auto found = object_.find(key);
  return found == object_.end() || found->is_null() ? nullptr : &*found;
}

const json* JsonFields::find_number(const char* key, json& spelled) {
  const json* value = find(key);
  if (value == nullptr || !value->is_string()) {
    return value;
  }
  const auto number = base::parse_number(value->get_ref<const std::string&>());
  if (!number) {
    fail(std::string(key) + ": " + number.error().message);
    return nullptr;
  }
  const bool whole = *number == std::floor(*number) && *number >= 0 && *number < 1e18;
  spelled = whole ? json(static_cast<std::uint64_t>(*number)) : json(*number);
  return &spelled;
}

bool JsonFields::has(const char* key) {
  return find(key) != nullptr;
}

void JsonFields::text(const char* key, std::string& out, std::size_t longest) {
  const json* value = find(key);
  if (value == nullptr) {
    return;
  }
  if (!value->is_string()) {
    fail(std::string(key) + ": expected a string");
    return;
  }
  const auto& content = value->get_ref<const std::string&>();
  if (content.size() > longest) {
    fail(std::string(key) + ": expected at most " + std::to_string(longest) + " bytes");
    return;
  }
  out = content;
}

void JsonFields::word(const char* key, std::string& out, std::size_t longest) {
  const auto found = object_.find(key);
  if (found != object_.end() && found->is_number_integer()) {
    out = find(key)->dump();
  } else {
    text(key, out, longest);
  }
}

void JsonFields::name(const char* key, std::string& out, std::size_t longest) {
  if (!has(key)) {
    fail(std::string(key) + " is missing");
    return;
  }
  text(key, out, longest);
  if (out.empty()) {
    fail(std::string(key) + ": expected a text that is not empty");
  }
}

void JsonFields::flag(const char* key, bool& out) {
  if (const json* value = find(key); value != nullptr) {
    if (value->is_boolean()) {
      out = value->get<bool>();
    } else if (const auto word =
                   base::parse_boolean(value->is_string() ? value->get<std::string>() : "")) {
      out = *word;
    } else {
      fail(std::string(key) + ": expected true or false");
    }
  }
}

void JsonFields::tokens(const char* key, Tokens& out) {
  std::optional<Tokens> amount;
  tokens(key, amount);
  out = amount.value_or(out);
}

void JsonFields::tokens(const char* key, std::optional<Tokens>& out) {
  json spelled;
  if (const json* value = find_number(key, spelled); value != nullptr) {
    if (const auto amount = amount_of(*value)) {
      out = amount;
    } else {
      fail(std::string(key) + ": expected a number of tokens from 0 to 1.1e12");
    }
  }
}

void JsonFields::integer(const char* key, std::int64_t& out, std::int64_t least,
                         std::int64_t most) {
  json spelled;
  const json* value = find_number(key, spelled);
  if (value == nullptr) {
    return;
  }
  const bool fits =
      value->is_number_integer() &&
      (!value->is_number_unsigned() ||
       value->get<std::uint64_t>() <= static_cast<std::uint64_t>(std::max<std::int64_t>(0, most)));
  if (!fits || value->get<std::int64_t>() < least || value->get<std::int64_t>() > most) {
    fail(std::string(key) + ": expected a whole number from " + std::to_string(least) + " to " +
         std::to_string(most));
    return;
  }
  out = value->get<std::int64_t>();
}

void JsonFields::milliseconds(const char* key, std::int64_t& out, std::int64_t least,
                              std::int64_t most) {
  const json* value = find(key);
  if (value == nullptr || !value->is_string() || base::parse_number(value->get<std::string>())) {
    integer(key, out, least, most);
    return;
  }
  const auto duration = base::read_duration(value->get_ref<const std::string&>());
  if (!duration) {
    fail(std::string(key) + ": " + duration.error().message);
    return;
  }
  const std::int64_t count = std::chrono::ceil<std::chrono::milliseconds>(*duration).count();
  if (count < least || count > most) {
    fail(std::string(key) + ": expected " + std::to_string(least) + " to " + std::to_string(most) +
         " ms");
    return;
  }
  out = count;
}

base::Status JsonFields::done() {
  if (!error_) {
    for (const auto& [key, value] : object_.items()) {
      if (std::find(known_.begin(), known_.end(), key) == known_.end()) {
        std::string expected;
        for (const std::string_view name : known_) {
          expected += expected.empty() ? "" : ", ";
          expected += name;
        }
        fail("unknown key '" + base::shortened(key, kNameMax) + "'; expected one of " + expected);
        break;
      }
    }
  }
  return error_ ? base::Status(*error_) : base::ok();
}

}  // namespace brigade::api
