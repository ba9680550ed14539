// A limit's `ban` as text, in a limits file and in the metadata of an Envoy rule.
#pragma once

#include "api/config/yaml_fields.h"
#include "bucket/ban_spec.h"

namespace brigade::api {

// Requires: both arguments outlive the result.
YamlFields::Field ban_field(YamlFields& reader, bucket::BanSpec& ban);

}  // namespace brigade::api
