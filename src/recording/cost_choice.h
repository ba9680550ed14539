// Finds a request's cost by the names of fields. A wrong guess gives a result that looks right,
// such as dollars against a limit of tokens, so any doubt is an error that asks the user.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "recording/field_choice.h"

namespace brigade::recording {

// The indices of the fields whose sum is the cost; none if each request costs 1.
base::Result<std::vector<std::size_t>> guess_cost(std::span<const Field> fields);
// Asks which of these fields are the cost.
base::Error unclear_cost(std::vector<Field> fields);
bool is_unclear_cost(const base::Error& error);

// Whether the name is one for a number of tokens that were used, such as `usage.prompt_tokens`.
bool counts_tokens(std::string_view name);
// Whether it is one for such a number, or for a price.
bool may_be_cost(std::string_view name);
// Whether guess_cost should see this field of a log: it holds a number, or names a model.
bool bears_on_cost(const Field& field);

}  // namespace brigade::recording
