// Exact keys that have plans, move between them, and follow their changes (protocol 4.9).
#pragma once

#include <cstddef>

#include "sim/cluster/world.h"

namespace brigade::sim {

// Overloads one more key of this limit, whose declaration will give it a plan.
void load_plan_key(World& world, const bucket::LimitSpec& limit, TimePoint begin, Duration lasts);

// The operator's step of this number, counted from 0. It declares the limit with other plans, or
// gives that key or `other_key` an override. Requires: `other_key` is asked for.
void change_plans(World& world, bucket::LimitSpec limit, const char* other_key, std::size_t turn);

}  // namespace brigade::sim
