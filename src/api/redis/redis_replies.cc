#include "api/redis/redis_replies.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>

#include "adapt/gates.h"
#include "adapt/round.h"

namespace brigade::api {
namespace {

// The longest line of put_line().
constexpr std::size_t kLineMax = 24;

// A line of a whole number; returns its end.
inline char* put_line(char* at, char kind, std::int64_t value) {
  *at++ = kind;
  if (value >= 0 && value <= 9) {
    *at++ = static_cast<char>('0' + value);
  } else {
    at = std::to_chars(at, at + kLineMax - 3, value).ptr;
  }
  *at++ = '\r';
  *at++ = '\n';
  return at;
}

}  // namespace

void RedisReplies::add_number(std::int64_t value) {
  std::array<char, kLineMax> line;
  const char* const end = put_line(line.data(), ':', value);
  out_->append(line.data(), static_cast<std::size_t>(end - line.data()));
}

// In one piece: every append costs as much as the digits of a number.
void RedisReplies::add_numbers(const Numbers& values) {
  std::array<char, (1 + std::tuple_size_v<std::array<std::int64_t, 5>>)*kLineMax> lines;
  char* end = put_line(lines.data(), '*', static_cast<std::int64_t>(values.size()));
  for (const std::int64_t value : values) {
    end = put_line(end, ':', value);
  }
  out_->append(lines.data(), static_cast<std::size_t>(end - lines.data()));
}

void RedisReplies::add_bulk(std::string_view text) {
  *out_ += '$';
  *out_ += std::to_string(text.size());
  *out_ += "\r\n";
  *out_ += text;
  *out_ += "\r\n";
}

void RedisReplies::add_error(std::string_view text) {
  *out_ += '-';
  // A client's own words may be quoted in it: they must not end the line.
  std::replace_copy_if(
      text.begin(), text.end(), std::back_inserter(*out_),
      [](char c) { return c == '\r' || c == '\n'; }, ' ');
  *out_ += "\r\n";
}

void RedisReplies::add_null() {
  *out_ += resp3_ ? "_\r\n" : "$-1\r\n";
}

void RedisReplies::add_gate_terms(const bucket::LimitSpec& spec) {
  const double latency = spec.has_ceilings() ? adapt::to_seconds(spec.adapt.latency) : 0;
  add_array(4);
  add_bulk(spec.name);
  add_number(spec.shadow ? 1 : 0);
  add_number(std::max<std::int64_t>(1, std::llround(1000 * adapt::gate_wait(latency))));
  add_array(2 * spec.priorities.size());
  for (const auto& priority : spec.priorities) {
    add_bulk(priority.name);
    add_number(priority.reserved);
  }
}

}  // namespace brigade::api
