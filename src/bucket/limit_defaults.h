// What a declaration gets for the fields that it leaves unset (protocol 4.15).
//
// Replicas derive a limit's behaviour from its stored fields, so a new default must not change what
// those mean. Instead, the node that takes a declaration writes the default into it.
#pragma once

#include <span>
#include <string>

#include "bucket/limit_spec.h"

namespace brigade::bucket {

// The mode of a declaration that names none: strict for a sliding window, and for a quota that is
// valid as a strict one. Requires: all other fields are read.
[[nodiscard]] Mode default_mode(const LimitSpec& spec);

// The field for which this quota cannot be strict. Empty if there is none, or it is no quota.
[[nodiscard]] std::string field_against_strict(const LimitSpec& spec);

// Makes a declaration the limit to store. `is_current`: the cluster's version has today's defaults.
// If not, the result needs no newer version for them.
void resolve_defaults(LimitSpec& declared, bool is_current);

// Makes a stored limit name the former defaults by which it behaves differently from a new one. So
// it can be applied again as it is, and it differs from a file that leaves them unset. `by_hand`
// has the terms that commands gave to its keys.
void show_former_defaults(LimitSpec& stored, std::span<const KeyTerms> by_hand = {});

// Whether this declaration gives that limit, in a cluster of any version.
[[nodiscard]] bool is_stored_as(const LimitSpec& declared, const LimitSpec& stored);

// Whether the limit has slow_below_one when it is declared today, unless it has keep_in_memory.
[[nodiscard]] bool may_have_low_rates(const LimitSpec& spec);

}  // namespace brigade::bucket
