#include "envoy/json_messages.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>

#include <nlohmann/json.hpp>
#include <protozero/pbf_writer.hpp>

#include "api/http/json_fields.h"
#include "api/http/json_text.h"
#include "envoy/utf8.h"

namespace brigade::envoy {
namespace {

constexpr std::uint64_t kUint32Max = std::numeric_limits<std::uint32_t>::max();
constexpr std::uint64_t kUint64Max = std::numeric_limits<std::uint64_t>::max();
constexpr const char* kTooManyJsonBytes = "expected at most 4 MiB of UTF-8";

using nlohmann::json;

// Writes a JSON object as a message; keeps the first thing that is wrong.
class MessageWriter {
 public:
  using Field = std::function<void(protozero::pbf_writer&, const json&)>;
  using Fields = std::map<std::string_view, Field>;

  [[nodiscard]] const std::optional<base::Error>& error() const { return error_; }

  void write(protozero::pbf_writer& out, const json& object, const Fields& fields) {
    if (!object.is_object()) {
      fail("expected an object");
      return;
    }
    for (const auto& [name, value] : object.items()) {
      const auto field = fields.find(camel(std::string_view(name).substr(0, api::kNameMax)));
      if (field == fields.end()) {
        fail("unknown field '" + base::shortened(name, api::kNameMax) + "'");
      } else if (!value.is_null()) {
        field->second(out, value);
      }
    }
  }

  Field text(std::uint32_t tag) {
    return [this, tag](protozero::pbf_writer& out, const json& value) {
      const auto* const string = value.get_ptr<const std::string*>();
      string != nullptr ? out.add_string(tag, *string) : fail("expected a text");
    };
  }
  Field number(std::uint32_t tag) {
    return [this, tag](protozero::pbf_writer& out, const json& value) {
      const std::uint64_t count = whole_number(value);
      if (count > kUint32Max) {
        fail("expected at most " + std::to_string(kUint32Max));
      }
      out.add_uint64(tag, count);
    };
  }
  // A visitor may choose the cost of a request: too high a one is refused by the limit, not here.
  Field hits(std::uint32_t tag, std::uint64_t most) {
    return [this, tag, most](protozero::pbf_writer& out, const json& value) {
      out.add_uint64(tag, std::min(whole_number(value), most));
    };
  }
  static Field wrapped(std::uint32_t tag, Field inner) {
    return [inner = std::move(inner), tag](protozero::pbf_writer& out, const json& value) {
      std::string bytes;
      protozero::pbf_writer number(bytes);
      inner(number, value);
      out.add_message(tag, bytes);  // also an empty one: a count of 0 is there
    };
  }
  Field flag(std::uint32_t tag) {
    return [this, tag](protozero::pbf_writer& out, const json& value) {
      value.is_boolean() ? out.add_bool(tag, value.get<bool>()) : fail("expected true or false");
    };
  }
  Field unit(std::uint32_t tag) {
    return [this, tag](protozero::pbf_writer& out, const json& value) {
      for (std::size_t i = 0; i < kUnitNames.size(); ++i) {
        if (value == kUnitNames.at(i) || value == i) {
          out.add_enum(tag, static_cast<std::int32_t>(i));
          return;
        }
      }
      fail("expected a unit such as MINUTE");
    };
  }
  Field message(std::uint32_t tag, const Fields& fields) {
    return [this, tag, &fields](protozero::pbf_writer& out, const json& value) {
      std::string bytes;
      protozero::pbf_writer inner(bytes);
      write(inner, value, fields);
      out.add_message(tag, bytes);
    };
  }
  Field messages(std::uint32_t tag, const Fields& fields) {
    return [this, one = message(tag, fields)](protozero::pbf_writer& out, const json& list) {
      if (!list.is_array()) {
        fail("expected a list");
        return;
      }
      for (const json& value : list) {
        one(out, value);
      }
    };
  }

 private:
  // Saturates. Numbers may be texts: JSON's own are not exact above 2^53.
  std::uint64_t whole_number(const json& value) {
    if (value.is_number_unsigned()) {
      return value.get<std::uint64_t>();
    }
    if (value.is_number_float() && value.get<double>() > static_cast<double>(kUint32Max)) {
      return kUint64Max;
    }
    if (const auto* const string = value.get_ptr<const std::string*>()) {
      std::uint64_t count = kUint64Max;  // stays when the number is out of range
      const char* const end = string->data() + string->size();
      const auto read = std::from_chars(string->data(), end, count);
      if (read.ec != std::errc::invalid_argument && read.ptr == end) {
        return count;
      }
    }
    fail("expected a whole number");
    return 0;
  }
  // Fields may be called as in the .proto file.
  static std::string camel(std::string_view name) {
    std::string out;
    bool upper = false;
    for (const char c : name) {
      if (c == '_') {
        upper = true;
        continue;
      }
      out += upper && c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
      upper = false;
    }
    return out;
  }
  void fail(std::string what) {
    if (!error_) {
      error_ = base::Error{std::move(what)};
    }
  }

  std::optional<base::Error> error_;
};

// Of the escape `\uXXXX` at `at`; 0 when there is none.
unsigned escaped_unit(std::string_view text, std::size_t at) {
  unsigned unit = 0;
  if (at + 6 <= text.size() && text.substr(at, 2) == "\\u") {
    std::from_chars(text.data() + at + 2, text.data() + at + 6, unit, 16);
  }
  return unit;
}

// Callers write a visitor's invalid bytes as they are, or as escapes of lone surrogates.
std::string with_valid_strings(std::string_view text) {
  constexpr unsigned kHigh = 0xd800;
  constexpr unsigned kLow = 0xdc00;
  constexpr unsigned kKind = 0xfc00;
  std::string valid = as_utf8(text, RateLimitRequest::kBytesMax);
  for (std::size_t at = valid.find('\\'); at != std::string::npos; at = valid.find('\\', at + 2)) {
    const unsigned kind = escaped_unit(valid, at) & kKind;
    if (kind == kHigh && (escaped_unit(valid, at + 6) & kKind) == kLow) {
      at += 6;
    } else if (kind == kHigh || kind == kLow) {
      valid.replace(at + 2, 4, "fffd");
    }
  }
  return valid;
}

}  // namespace

bool is_too_large(const base::Error& error) {
  return error.message == api::kTooManyJsonValues || error.message == kTooManyJsonBytes;
}

base::Result<std::string> rate_limit_request_of_json(std::string_view text) {
  const bool plain = text.find("\\u") == std::string_view::npos && is_utf8(text);
  const std::string repaired = plain ? std::string() : with_valid_strings(text);
  const std::string_view valid = plain ? text : repaired;
  if (valid.size() > RateLimitRequest::kBytesMax) {
    return base::Error{kTooManyJsonBytes};
  }
  const auto object = api::parse_json_object(valid);
  if (!object) {
    return object.error();
  }
  MessageWriter writer;
  using Fields = MessageWriter::Fields;
  const Fields entry{{"key", writer.text(1)}, {"value", writer.text(2)}};
  const Fields limit{{"requestsPerUnit", writer.number(1)},
                     {"unit", writer.unit(2)},
                     {"unitMultiplier", MessageWriter::wrapped(3, writer.number(1))}};
  const Fields descriptor{{"entries", writer.messages(1, entry)},
                          {"limit", writer.message(2, limit)},
                          {"hitsAddend", MessageWriter::wrapped(3, writer.hits(1, kUint64Max))},
                          {"isNegativeHits", writer.flag(4)}};
  const Fields request{{"domain", writer.text(1)},
                       {"descriptors", writer.messages(2, descriptor)},
                       {"hitsAddend", writer.hits(3, kUint32Max)}};
  std::string bytes;
  bytes.reserve(valid.size());
  protozero::pbf_writer out(bytes);
  writer.write(out, *object, request);
  if (writer.error()) {
    return *writer.error();
  }
  return bytes;
}

std::string to_json(const RateLimitResponse& response) {
  constexpr std::array<const char*, 3> kCodes{"UNKNOWN", "OK", "OVER_LIMIT"};
  const auto code = [&](Code value) { return kCodes.at(static_cast<std::size_t>(value)); };
  std::string out = std::string(R"({"overallCode":")") + code(response.code) + R"(","statuses":[)";
  for (const DescriptorStatus& status : response.statuses) {
    out += &status == response.statuses.data() ? "" : ",";
    out += std::string(R"({"code":")") + code(status.code) + '"';
    if (status.limit) {
      out += R"(,"currentLimit":{"requestsPerUnit":)" +
             std::to_string(status.limit->requests_per_unit) + R"(,"unit":")" +
             kUnitNames.at(static_cast<std::size_t>(status.limit->unit)) + '"';
      if (!status.limit->name.empty()) {
        out += R"(,"name":)";
        api::append_json_string(out, status.limit->name);
      }
      if (status.limit->multiplier != 1) {
        out += R"(,"unitMultiplier":)" + std::to_string(status.limit->multiplier);
      }
      out += '}';
    }
    // Zeros are left out, as in the reference.
    out += status.remaining == 0 ? "" : R"(,"limitRemaining":)" + std::to_string(status.remaining);
    if (status.reset_s) {
      out += R"(,"durationUntilReset":")" + std::to_string(*status.reset_s) + "s\"";
    }
    out += '}';
  }
  out += ']';
  if (!response.headers.empty()) {
    out += R"(,"responseHeadersToAdd":[)";
    for (const Header& header : response.headers) {
      out += &header == response.headers.data() ? R"({"key":)" : R"(,{"key":)";
      api::append_json_string(out, header.name);
      out += R"(,"value":)";
      api::append_json_string(out, header.value);
      out += '}';
    }
    out += ']';
  }
  if (response.dynamic_metadata) {
    out += R"(,"dynamicMetadata":)" + response.dynamic_metadata->dump();
  }
  return out + '}';
}

}  // namespace brigade::envoy
