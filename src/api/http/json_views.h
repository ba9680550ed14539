// What operators are shown, as JSON (docs/reference/http.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "api/admin_service.h"
#include "node/types/admin.h"

namespace brigade::api {

// GET /v1/status and `brigade status --json`.
std::string status_text(const node::StatusView& status, std::int64_t as_of_ms);
// As docs/concepts.md names it; "slots" stands for slots only.
const char* kind_name(const bucket::LimitSpec& spec);
// Adds `waiting`, if requests wait for the limit at any node that answered.
void add_waiting(nlohmann::ordered_json& out, const node::LimitView& limit);
nlohmann::ordered_json load_json(const node::LoadReport& load);
// {"members":[...]} and {"shards":[...]}, as inside the status.
nlohmann::ordered_json members_json(const node::StatusView& status);
nlohmann::ordered_json shards_json(const node::StatusView& status);
// {"events":[...]}, likewise: changes of limits and overrides, oldest first.
nlohmann::ordered_json events_json(const node::StatusView& status);
// The entry of `limits` in the status, with `breakers` if the limit is spread. Nullopt when there
// is no such limit.
std::optional<nlohmann::ordered_json> buckets_json(const node::StatusView& status,
                                                   std::string_view limit);
nlohmann::ordered_json override_json(const node::Override& override_);
// The fields that these terms set. In a limit with windows, the burst is a quota.
nlohmann::ordered_json key_terms_json(const bucket::KeyTerms& terms, bucket::Window window);
// One layer of a key, or all of them with the highest first.
nlohmann::ordered_json layer_json(const node::OverrideRule& layer, bucket::Window window,
                                  std::span<const std::string> missing_plans = {});
nlohmann::ordered_json layers_json(const node::KeyLayers& layers, bucket::Window window,
                                   std::span<const std::string> missing_plans = {});
// {"version","laggards":[...]}
nlohmann::ordered_json refused_json(const std::string& limit, const node::RefusedReport& report);
nlohmann::ordered_json done_json(const node::Done& done);

// GET /v1/keys.
nlohmann::ordered_json keys_json(std::span<const KeyHolder> members);

// Never fails: bytes that are no UTF-8 are replaced.
std::string dump(const nlohmann::ordered_json& value);

}  // namespace brigade::api
