// What changes of limits and overrides change, for people.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "node/types/admin.h"

namespace brigade::api {

// "rate", "bucket.max", "priorities.gold", as in a limits file; a text is empty where there is no
// such field.
struct FieldChange {
  std::string field;
  std::string from;
  std::string to;
  friend bool operator==(const FieldChange&, const FieldChange&) = default;
};
// Null: there is no such limit before, or afterwards; then the fields that differ from the
// defaults.
std::vector<FieldChange> changed_fields(const bucket::LimitSpec* before,
                                        const bucket::LimitSpec* after);

// The limits that a request changed, as its answer tells them: also an answer that refuses it
// halfway. Limits beyond those that are listed share one event.
std::vector<node::ChangeEvent> limit_events(const node::AdminReply& reply);
// What the request changes of overrides, if it is carried out, where these are set. Also tells of
// buckets that are reset, and of shards that are recovered. `done` has a key's layers afterwards.
std::vector<node::ChangeEvent> override_events(const node::AdminRequest& request,
                                               std::span<const node::Override> overrides,
                                               const node::Done* done = nullptr);
// Returns the query for the overrides that the request replaces, or nullopt if it replaces none.
// Only their shard's leader knows them, so they are read before the request is submitted.
std::optional<node::ListOverrides> overrides_replaced_by(const node::AdminRequest& request);
// Returns the events to record once a request is answered. `intended` are its override_events().
// A request that timed out may still commit, so it has its events too, marked as not confirmed.
std::vector<node::ChangeEvent> audit_events(const std::vector<node::ChangeEvent>& intended,
                                            const node::AdminReply& reply);

// Lines for the node's log, with the keys and plans of an import whose events only count them.
std::vector<std::string> unlisted_changes(const node::AdminRequest& request);

// "limit api by ann: rate 10/s -> rate 20/s".
std::string event_text(const node::ChangeEvent& event);

}  // namespace brigade::api
