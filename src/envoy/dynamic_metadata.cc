#include "envoy/dynamic_metadata.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>
#include <protozero/pbf_writer.hpp>

#include "envoy/utf8.h"

namespace brigade::envoy {
namespace {

constexpr std::size_t kEchoedBytes = std::size_t{64} << 10U;
constexpr std::size_t kAlwaysEchoed = 128;  // of each text

// As much of a text as `room` allows.
std::string echoed(std::string_view text, std::size_t& room) {
  text = text.substr(0, std::max(room, kAlwaysEchoed));
  room -= std::min(room, text.size());
  return as_utf8(text);
}

nlohmann::json echoed(const Descriptor& descriptor, std::size_t& room) {
  nlohmann::json fields{{"entries", nlohmann::json::array()}};
  for (const Entry& entry : descriptor.entries) {
    const std::string key = echoed(entry.key, room);
    fields["entries"].push_back(key + "=" + echoed(entry.value, room));
  }
  if (const auto& limit = descriptor.limit) {
    fields["limit"] = "requests_per_unit:" + std::to_string(limit->requests_per_unit) +
                      " unit:" + kUnitNames.at(static_cast<std::size_t>(limit->unit));
  }
  if (descriptor.hits) {
    fields["hitsAddend"] = *descriptor.hits;
  }
  return fields;
}

void merge_objects(nlohmann::json& into, const nlohmann::json& from) {
  for (const auto& [name, value] : from.items()) {
    const auto known = into.find(name);
    if (known == into.end()) {
      into[name] = value;
    } else if (known->is_object() && value.is_object()) {
      merge_objects(*known, value);
    }
  }
}

// A google.protobuf.Value.
std::string encode_value(const nlohmann::json& value) {
  std::string bytes;
  protozero::pbf_writer out(bytes);
  if (value.is_number()) {
    out.add_double(2, value.get<double>());
  } else if (value.is_string()) {
    out.add_string(3, value.get_ref<const std::string&>());
  } else if (value.is_boolean()) {
    out.add_bool(4, value.get<bool>());
  } else if (value.is_object()) {
    out.add_message(5, encode_struct(value));
  } else if (value.is_array()) {
    std::string list;
    for (const nlohmann::json& item : value) {
      protozero::pbf_writer(list).add_message(1, encode_value(item));
    }
    out.add_message(6, list);
  } else {
    out.add_enum(1, 0);
  }
  return bytes;
}

}  // namespace

std::shared_ptr<nlohmann::json> dynamic_metadata_of(const RateLimitRequest& request) {
  std::size_t room = kEchoedBytes;
  auto fields = std::make_shared<nlohmann::json>();
  (*fields)["domain"] = echoed(request.domain, room);
  for (const Descriptor& descriptor : request.descriptors) {
    (*fields)["descriptors"].push_back(echoed(descriptor, room));
  }
  if (request.hits != 0) {
    (*fields)["hitsAddend"] = request.hits;
  }
  return fields;
}

void add_rule_metadata(nlohmann::json& dynamic, const nlohmann::json& of_rule) {
  if (!of_rule.empty()) {
    merge_objects(dynamic["metadata"], of_rule);
  }
}

std::string encode_struct(const nlohmann::json& object) {
  std::string bytes;
  protozero::pbf_writer out(bytes);
  for (const auto& [name, value] : object.items()) {
    protozero::pbf_writer field(out, 1);
    field.add_string(1, name);
    field.add_message(2, encode_value(value));
  }
  return bytes;
}

}  // namespace brigade::envoy
