#include "envoy/messages.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "envoy/dynamic_metadata.h"

namespace brigade::envoy {
namespace {

using protozero::pbf_reader;
using protozero::pbf_writer;

std::string_view text(pbf_reader& field) {
  const protozero::data_view view = field.get_view();
  return {view.data(), view.size()};
}

// UInt32Value and UInt64Value: a message around a number, so that 0 is not absent.
std::uint64_t wrapped(pbf_reader message) {
  std::uint64_t value = 0;
  while (message.next(1, protozero::pbf_wire_type::varint)) {
    value = message.get_uint64();
  }
  return value;
}

Entry read_entry(pbf_reader message) {
  Entry entry;
  while (message.next()) {
    switch (message.tag_and_type()) {
      case protozero::tag_and_type(1, protozero::pbf_wire_type::length_delimited):
        entry.key = text(message);
        break;
      case protozero::tag_and_type(2, protozero::pbf_wire_type::length_delimited):
        entry.value = text(message);
        break;
      default:
        message.skip();
    }
  }
  return entry;
}

LimitOverride read_override(pbf_reader message) {
  LimitOverride limit;
  while (message.next()) {
    switch (message.tag_and_type()) {
      case protozero::tag_and_type(1, protozero::pbf_wire_type::varint):
        limit.requests_per_unit = message.get_uint32();
        break;
      case protozero::tag_and_type(2, protozero::pbf_wire_type::varint): {
        const std::int32_t unit = message.get_enum();
        const bool known = unit >= 0 && unit <= static_cast<std::int32_t>(Unit::kWeek);
        limit.unit = known ? static_cast<Unit>(unit) : Unit::kUnknown;
        break;
      }
      case protozero::tag_and_type(3, protozero::pbf_wire_type::length_delimited):
        limit.multiplier = static_cast<std::uint32_t>(wrapped(message.get_message()));
        break;
      default:
        message.skip();
    }
  }
  return limit;
}

// Stops at the first entry that is one too many for a request.
Descriptor read_descriptor(pbf_reader message) {
  Descriptor descriptor;
  while (descriptor.entries.size() <= RateLimitRequest::kEntriesMax && message.next()) {
    switch (message.tag_and_type()) {
      case protozero::tag_and_type(1, protozero::pbf_wire_type::length_delimited):
        descriptor.entries.push_back(read_entry(message.get_message()));
        break;
      case protozero::tag_and_type(2, protozero::pbf_wire_type::length_delimited):
        descriptor.limit = read_override(message.get_message());
        break;
      case protozero::tag_and_type(3, protozero::pbf_wire_type::length_delimited):
        descriptor.hits = wrapped(message.get_message());
        break;
      case protozero::tag_and_type(4, protozero::pbf_wire_type::varint):
        descriptor.gives_back = message.get_bool();
        break;
      default:
        message.skip();
    }
  }
  return descriptor;
}

// Values that are 0 or empty are left out, as proto3 has it.
void add_number(pbf_writer& out, protozero::pbf_tag_type tag, std::uint64_t value) {
  if (value != 0) {
    out.add_uint64(tag, value);
  }
}

void add(pbf_writer& out, const DescriptorStatus& status) {
  add_number(out, 1, static_cast<std::uint64_t>(status.code));
  if (status.limit) {
    pbf_writer limit(out, 2);
    add_number(limit, 1, status.limit->requests_per_unit);
    add_number(limit, 2, static_cast<std::uint64_t>(status.limit->unit));
    if (!status.limit->name.empty()) {
      limit.add_string(3, status.limit->name);
    }
    if (status.limit->multiplier != 1) {
      pbf_writer multiplier(limit, 4);
      add_number(multiplier, 1, status.limit->multiplier);
    }
  }
  add_number(out, 3, status.remaining);
  if (status.reset_s) {
    pbf_writer duration(out, 4);
    add_number(duration, 1, static_cast<std::uint64_t>(*status.reset_s));
  }
}

}  // namespace

// protozero's exceptions end here and in read_health_request.
std::optional<RateLimitRequest> read_rate_limit_request(std::string_view bytes) {
  try {
    RateLimitRequest request;
    std::size_t entries = 0;
    pbf_reader message(bytes.data(), bytes.size());
    while (message.next()) {
      switch (message.tag_and_type()) {
        case protozero::tag_and_type(1, protozero::pbf_wire_type::length_delimited):
          request.domain = text(message);
          break;
        case protozero::tag_and_type(2, protozero::pbf_wire_type::length_delimited):
          request.descriptors.push_back(read_descriptor(message.get_message()));
          entries += request.descriptors.back().entries.size();
          if (request.descriptors.size() > RateLimitRequest::kDescriptorsMax ||
              entries > RateLimitRequest::kEntriesMax) {
            return RateLimitRequest{.too_large = true};
          }
          break;
        case protozero::tag_and_type(3, protozero::pbf_wire_type::varint):
          request.hits = message.get_uint32();
          break;
        default:
          message.skip();
      }
    }
    return request;
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
}

std::string encode(const RateLimitResponse& response) {
  std::string bytes;
  pbf_writer out(bytes);
  add_number(out, 1, static_cast<std::uint64_t>(response.code));
  for (const DescriptorStatus& status : response.statuses) {
    pbf_writer one(out, 2);
    add(one, status);
  }
  for (const Header& header : response.headers) {
    pbf_writer one(out, 3);
    one.add_string(1, header.name);
    one.add_string(2, header.value);
  }
  if (response.dynamic_metadata) {
    out.add_message(6, encode_struct(*response.dynamic_metadata));
  }
  return bytes;
}

std::optional<std::string> read_health_request(std::string_view bytes) {
  try {
    std::string service;
    pbf_reader message(bytes.data(), bytes.size());
    while (message.next()) {
      if (message.tag_and_type() ==
          protozero::tag_and_type(1, protozero::pbf_wire_type::length_delimited)) {
        service = text(message);
      } else {
        message.skip();
      }
    }
    return service;
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
}

std::string encode(Health health) {
  std::string bytes;
  pbf_writer(bytes).add_enum(1, static_cast<std::int32_t>(health));
  return bytes;
}

}  // namespace brigade::envoy
