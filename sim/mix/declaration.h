// The limits of a story, as nodes take them.
#pragma once

#include <optional>
#include <string>

#include "bucket/limit_spec.h"
#include "sim/model/fields.h"

namespace brigade::sim::mix {

// `text` is as model::Amounts reads it.
bucket::KeyTerms key_terms_of(const std::string& text, bucket::Window window);
// The terms of a quota name no rate, and others with a burst do.
bool fits(const std::string& text, bucket::Window window);
// Nullopt if a limits file with these fields would be rejected.
std::optional<bucket::LimitSpec> spec_of(const model::Fields& limit);
bucket::KeyStart key_start_of(const std::string& text, bucket::Window window);

}  // namespace brigade::sim::mix
