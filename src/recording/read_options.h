// What a user says about a file where the reader cannot tell by itself, and what the reader tells
// the user about how it read the file.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "bucket/address_key.h"
#include "recording/date_text.h"

namespace brigade::recording {

// Whether an IPv6 address becomes the key that /v1/check counts it under.
enum class AddressKeys { kByField, kVisitor, kLiteral };

struct ReadOptions {
  // Each is a name, or a position counted from 1. If it is empty, the usual names are looked for.
  std::string time_field;
  std::string key_field;
  std::string amount_field;  // a sample's value, or a request's cost: also a sum `a+b`, or `none`
  std::string priority_field;

  // The priority classes to tell apart in a trace, sorted. Without any, no priority is read.
  std::vector<std::string> priorities;
  // Called now and then with the number of requests that were read so far.
  std::function<void(std::size_t)> progress;

  base::Duration time_unit{0};  // of times that are numbers; 0: by the field's name and the size
  char decimal_mark = 0;        // '.' or ','; 0: by the numbers in the file
  DateOrder date_order = DateOrder::kUnknown;
  bool skips_bad_rows = false;  // of a table; a log's bad lines are always skipped
  AddressKeys addresses = AddressKeys::kByField;
  std::optional<bucket::TrustedProxies> proxies;  // nullopt: the first address of a list counts
  bucket::VisitorPrefixes prefixes;
};

struct ReadReport {
  std::string format;  // "CSV: time from 't_s', key from 'user', each request costs 1"
  // Whether the reader chose anything that the file does not say in Brigade's own words.
  bool has_guessed = false;
  bool expects_amounts = false;  // in every record: Brigade's own format may leave them out
  // A second, a minute or a day, if no time is finer than that. Otherwise 0.
  base::Duration resolution{0};
  std::size_t skipped_lines = 0;      // not counting empty ones
  std::vector<std::string> warnings;  // each names the file; the first skipped lines are here
};

}  // namespace brigade::recording
