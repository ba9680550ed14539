#include "envoy/rules_subscription.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "envoy/messages.h"

namespace brigade::envoy {
namespace {

constexpr const char* kRulesType =
    "type.googleapis.com/ratelimit.config.ratelimit.v3.RateLimitConfig";
// Deeper than rules may be, so that their reader refuses what is left out here.
constexpr std::size_t kNestingMax = 40;
constexpr int kInvalidArgument = 3;  // google.rpc.Code

using protozero::tag_and_type;
using Fields = protozero::pbf_reader;
using Json = nlohmann::ordered_json;

// Fields by number, and by how they are written.
constexpr auto kBytes = protozero::pbf_wire_type::length_delimited;
constexpr auto kNumber = protozero::pbf_wire_type::varint;

std::string_view view_of(Fields& field) {
  const protozero::data_view view = field.get_view();
  return {view.data(), view.size()};
}

// ---- resources: ratelimit/config/ratelimit/v3/rls_conf.proto ----

Json limit_of(Fields message) {
  Json limit = Json::object();
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kNumber): {
        const auto unit = static_cast<std::size_t>(message.get_uint32());
        if (unit != 0) {
          limit["unit"] = unit < kUnitNames.size() ? kUnitNames.at(unit) : std::to_string(unit);
        }
        break;
      }
      case tag_and_type(2, kNumber):
        limit["requests_per_unit"] = message.get_uint32();
        break;
      case tag_and_type(3, kNumber):
        limit["unlimited"] = message.get_bool();
        break;
      case tag_and_type(4, kBytes):
        limit["name"] = view_of(message);
        break;
      case tag_and_type(5, kBytes): {
        Json& replaced = limit["replaces"].emplace_back(Json::object());
        Fields other = message.get_message();
        while (other.next(1, kBytes)) {
          replaced["name"] = view_of(other);
        }
        break;
      }
      default:
        message.skip();
    }
  }
  return limit;
}

// google.protobuf.Value.
Json value_of(Fields message, std::size_t depth);

// Each entry of a google.protobuf.Struct.
void add_entry(Json& object, Fields entry, std::size_t depth) {
  std::string name;
  Json value;
  while (entry.next()) {
    switch (entry.tag_and_type()) {
      case tag_and_type(1, kBytes):
        name = view_of(entry);
        break;
      case tag_and_type(2, kBytes):
        value = value_of(entry.get_message(), depth);
        break;
      default:
        entry.skip();
    }
  }
  object[name] = std::move(value);
}

Json struct_of(Fields message, std::size_t depth) {
  Json object = Json::object();
  while (depth < kNestingMax && message.next(1, kBytes)) {
    add_entry(object, message.get_message(), depth + 1);
  }
  return object;
}

Json value_of(Fields message, std::size_t depth) {
  Json value;
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(2, protozero::pbf_wire_type::fixed64):
        value = message.get_double();
        break;
      case tag_and_type(3, kBytes):
        value = view_of(message);
        break;
      case tag_and_type(4, kNumber):
        value = message.get_bool();
        break;
      case tag_and_type(5, kBytes):
        value = struct_of(message.get_message(), depth);
        break;
      case tag_and_type(6, kBytes): {
        value = Json::array();
        Fields list = message.get_message();
        while (depth < kNestingMax && list.next(1, kBytes)) {
          value.push_back(value_of(list.get_message(), depth + 1));
        }
        break;
      }
      default:
        message.skip();
    }
  }
  return value;
}

Json rule_of(Fields message, std::size_t depth) {
  Json rule = Json::object();
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kBytes):
        rule["key"] = view_of(message);
        break;
      case tag_and_type(2, kBytes):
        rule["value"] = view_of(message);
        break;
      case tag_and_type(3, kBytes):
        rule["rate_limit"] = limit_of(message.get_message());
        break;
      case tag_and_type(4, kBytes): {
        const Fields below = message.get_message();
        if (depth < kNestingMax) {
          rule["descriptors"].push_back(rule_of(below, depth + 1));
        }
        break;
      }
      case tag_and_type(5, kNumber):
        rule["shadow_mode"] = message.get_bool();
        break;
      case tag_and_type(7, kNumber):
        rule["quota_mode"] = message.get_bool();
        break;
      case tag_and_type(8, kBytes):
        rule["metadata"] = struct_of(message.get_message(), 0);
        break;
      default:
        message.skip();
    }
  }
  return rule;
}

// JSON is YAML, too.
RulesFile file_of(Fields message) {
  std::string name;
  Json file = Json::object();
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kBytes):
        name = view_of(message);
        break;
      case tag_and_type(2, kBytes):
        file["domain"] = view_of(message);
        break;
      case tag_and_type(3, kBytes):
        file["descriptors"].push_back(rule_of(message.get_message(), 0));
        break;
      default:
        message.skip();
    }
  }
  return {.name = std::move(name), .text = file.dump(1)};
}

// google.protobuf.Any.
RulesFile read_resource(std::string_view bytes) {
  std::string_view type;
  Fields value;
  Fields any(bytes.data(), bytes.size());
  while (any.next()) {
    switch (any.tag_and_type()) {
      case tag_and_type(1, kBytes):
        type = view_of(any);
        break;
      case tag_and_type(2, kBytes):
        value = any.get_message();
        break;
      default:
        any.skip();
    }
  }
  // What is no file with rules is refused by their reader.
  return type == kRulesType ? file_of(value) : RulesFile{.name = std::string(type), .text = {}};
}

// In the order of their names: a server may send them in any.
base::Result<std::vector<RulesFile>> files_of(const std::vector<std::string_view>& resources) {
  std::vector<RulesFile> files;
  try {
    for (const std::string_view resource : resources) {
      files.push_back(read_resource(resource));
    }
  } catch (const std::exception& error) {  // protozero's, or nlohmann's for what is not UTF-8
    return base::Error{std::string("expected a RateLimitConfig: ") + error.what()};
  }
  std::sort(files.begin(), files.end(),
            [](const auto& a, const auto& b) { return a.name < b.name; });
  return files;
}

// ---- what both sides say: envoy/service/discovery/v3/discovery.proto ----

struct Response {
  std::string_view version;
  std::vector<std::string_view> resources;
  std::string_view nonce;
};

Response read_response(std::string_view bytes) {
  Response response;
  Fields message(bytes.data(), bytes.size());
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kBytes):
        response.version = view_of(message);
        break;
      case tag_and_type(2, kBytes):
        response.resources.push_back(view_of(message));
        break;
      case tag_and_type(5, kBytes):
        response.nonce = view_of(message);
        break;
      default:
        message.skip();
    }
  }
  return response;
}

struct Request {
  std::string version;
  std::string node;
  std::string nonce;
  std::string error;
};

std::string bytes_of(const Request& request) {
  std::string bytes;
  protozero::pbf_writer out(bytes);
  out.add_string(1, request.version);
  {
    protozero::pbf_writer node(out, 2);
    node.add_string(1, request.node);
  }
  out.add_string(4, kRulesType);
  out.add_string(5, request.nonce);
  if (!request.error.empty()) {
    protozero::pbf_writer status(out, 6);
    status.add_int32(1, kInvalidArgument);
    status.add_string(2, request.error);
  }
  return bytes;
}

}  // namespace

// Without the version that holds: a server that was started anew may use its number again, for
// other rules, and would keep these for itself.
std::string RulesSubscription::begin() const {
  return bytes_of({.version = {}, .node = node_, .nonce = {}, .error = {}});
}

RulesSubscription::Answer RulesSubscription::answer(std::string_view bytes) {
  Response response;
  std::string error;
  try {
    response = read_response(bytes);
    auto files = files_of(response.resources);
    const auto taken = files ? take_(std::move(files).value()) : base::Status(files.error());
    error = taken ? "" : taken.error().message;
  } catch (const protozero::exception&) {
    error = "expected a DiscoveryResponse";
  }
  if (error.empty()) {
    version_ = response.version;
  }
  const Request request{
      .version = version_, .node = node_, .nonce = std::string(response.nonce), .error = error};
  return {.request = bytes_of(request), .refuses = !error.empty()};
}

}  // namespace brigade::envoy
