#include "envoy/quota_messages.h"

#include <algorithm>

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace brigade::envoy {
namespace {

using protozero::pbf_reader;
using protozero::pbf_writer;
using protozero::tag_and_type;
constexpr auto kQuotaNumber = protozero::pbf_wire_type::varint;
constexpr auto kQuotaBytes = protozero::pbf_wire_type::length_delimited;

std::string_view text_of(pbf_reader& field) {
  const protozero::data_view view = field.get_view();
  return {view.data(), view.size()};
}

// An entry of a map: a message of its key and its value.
Entry read_pair(pbf_reader message) {
  Entry pair;
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kQuotaBytes):
        pair.key = text_of(message);
        break;
      case tag_and_type(2, kQuotaBytes):
        pair.value = text_of(message);
        break;
      default:
        message.skip();
    }
  }
  return pair;
}

// At most a day, and never below zero.
std::chrono::nanoseconds read_elapsed(pbf_reader message) {
  std::int64_t seconds = 0;
  std::int64_t nanos = 0;
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kQuotaNumber):
        seconds = message.get_int64();
        break;
      case tag_and_type(2, kQuotaNumber):
        nanos = message.get_int32();
        break;
      default:
        message.skip();
    }
  }
  constexpr std::int64_t kDay = 86'400;
  return std::chrono::seconds(std::clamp<std::int64_t>(seconds, 0, kDay)) +
         std::chrono::nanoseconds(std::clamp<std::int64_t>(nanos, 0, 999'999'999));
}

QuotaUsage read_usage(pbf_reader message) {
  QuotaUsage usage;
  while (message.next()) {
    switch (message.tag_and_type()) {
      case tag_and_type(1, kQuotaBytes): {
        pbf_reader id = message.get_message();
        while (usage.bucket.size() <= RateLimitRequest::kEntriesMax && id.next(1, kQuotaBytes)) {
          usage.bucket.push_back(read_pair(id.get_message()));
        }
        break;
      }
      case tag_and_type(2, kQuotaBytes):
        usage.elapsed = read_elapsed(message.get_message());
        break;
      case tag_and_type(3, kQuotaNumber):
        usage.allowed = message.get_uint64();
        break;
      case tag_and_type(4, kQuotaNumber):
        usage.denied = message.get_uint64();
        break;
      default:
        message.skip();
    }
  }
  return usage;
}

void add_integer(pbf_writer& out, protozero::pbf_tag_type tag, std::int64_t value) {
  if (value != 0) {
    out.add_int64(tag, value);
  }
}

void add_assignment(pbf_writer& out, const QuotaAction& action) {
  pbf_writer assignment(out, 2);
  {
    pbf_writer lasts(assignment, 2);
    add_integer(lasts, 1, action.lasts_s);
  }
  pbf_writer strategy(assignment, 3);
  if (action.kind != QuotaAction::Kind::kTokenBucket) {
    strategy.add_enum(1, action.kind == QuotaAction::Kind::kDenyAll ? 1 : 0);
    return;
  }
  pbf_writer bucket(strategy, 3);
  add_integer(bucket, 1, action.max_tokens);
  {
    pbf_writer fill(bucket, 2);
    add_integer(fill, 1, action.tokens_per_fill);
  }
  pbf_writer interval(bucket, 3);
  add_integer(interval, 1, action.fill_interval_s);
}

}  // namespace

// protozero's exceptions end here.
std::optional<QuotaReports> read_quota_reports(std::string_view bytes) {
  try {
    QuotaReports reports;
    pbf_reader message(bytes.data(), bytes.size());
    while (message.next()) {
      switch (message.tag_and_type()) {
        case tag_and_type(1, kQuotaBytes):
          reports.domain = text_of(message);
          break;
        case tag_and_type(2, kQuotaBytes):
          reports.usages.push_back(read_usage(message.get_message()));
          if (reports.usages.back().bucket.size() > RateLimitRequest::kEntriesMax) {
            return std::nullopt;
          }
          break;
        default:
          message.skip();
      }
    }
    return reports;
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
}

std::string encode(const std::vector<QuotaAction>& actions) {
  std::string bytes;
  pbf_writer out(bytes);
  for (const QuotaAction& action : actions) {
    pbf_writer one(out, 1);
    {
      pbf_writer id(one, 1);
      for (const auto& [key, value] : action.bucket) {
        pbf_writer pair(id, 1);
        pair.add_string(1, key);
        pair.add_string(2, value);
      }
    }
    if (action.kind == QuotaAction::Kind::kAbandon) {
      one.add_message(3, std::string());  // a writer would leave out what is empty
    } else {
      add_assignment(one, action);
    }
  }
  return bytes;
}

}  // namespace brigade::envoy
