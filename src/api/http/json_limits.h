// Limits as text for people and programs: what limits_file.h reads, written. Reading back what is
// written gives the same limits.
#pragma once

#include <span>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include "base/time.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// "1000/s", "90/30s", "1/365d": the limit's rate as it was declared; "5000/month": its windows.
std::string rate_text(const bucket::LimitSpec& spec);
std::string rate_text(const bucket::DeclaredRate& rate);
// "day", "month".
const char* window_text(bucket::Window window);
// "proportional", "maxmin".
const char* fairness_text(bucket::Fairness fairness);
// "0s", "200ms", "90s", "1h", "0.25ms".
std::string duration_text(base::Duration duration);

// An integer if the amount is whole.
nlohmann::ordered_json tokens_json(base::Tokens amount);

// Whether these terms of a quota have a rate that is not its average, and that somebody wrote.
bool has_stray_rate(const bucket::KeyTerms& terms, bucket::Window window);

// The fields of the YAML. Every field has a value but for `per`, `window` (in place of `rate`),
// `bucket.max`, `priorities` and `keys`, which are left out when there is none.
nlohmann::ordered_json limit_json(const bucket::LimitSpec& spec);
// {"limits":[...]}
std::string limits_json(std::span<const bucket::LimitSpec> specs);
// A limits file: name, rate, burst and what differs from the defaults.
std::string limits_yaml(std::span<const bucket::LimitSpec> specs);

// Adds `starts_on` and `time_zone`, as far as they are given.
void add_key_start(nlohmann::ordered_json& terms, const bucket::KeyStart& start);

}  // namespace brigade::api
