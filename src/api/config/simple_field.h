// Reads a field that has a row in bucket/simple_fields.h.
#pragma once

#include "api/config/yaml_fields.h"
#include "bucket/simple_fields.h"

namespace brigade::api {

inline YamlFields::Field simple_field(YamlFields& reader, const bucket::SimpleField& field,
                                      bucket::LimitSpec& spec) {
  if (const auto* flag = std::get_if<bool bucket::LimitSpec::*>(&field.member)) {
    return reader.flag(spec.**flag);
  }
  if (const auto* tokens = std::get_if<base::Tokens bucket::LimitSpec::*>(&field.member)) {
    return reader.parsed(spec.**tokens, "a number of tokens", base::parse_tokens);
  }
  return reader.parsed(
      spec.*std::get<std::int64_t bucket::LimitSpec::*>(field.member), "a whole number",
      [&field](std::string_view text) { return base::parse_whole(text, field.least, field.most); });
}

}  // namespace brigade::api
