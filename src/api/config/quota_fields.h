// The fields that only a calendar quota has, other than its calendar.
#pragma once

#include "api/config/yaml_fields.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// `notify_at`: one percentage, or a list of them in any order.
YamlFields::Field notify_at_field(YamlFields& reader, bucket::LimitSpec& spec);

}  // namespace brigade::api
