#include "envoy/request_facts.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "api/outcome_text.h"
#include "api/request_end.h"
#include "base/duration_text.h"
#include "bucket/address_key.h"

namespace brigade::envoy {
namespace {

constexpr std::string_view kIdEntry = "brigade.id";
constexpr std::string_view kSaveEntry = "brigade.save";
constexpr std::string_view kSavedEntry = "brigade.saved";
constexpr std::string_view kDoneEntry = "brigade.done";
constexpr std::string_view kStatusEntry = "brigade.status";
constexpr std::string_view kDetailsEntry = "brigade.details";
constexpr std::string_view kGrpcStatusEntry = "brigade.grpc_status";
constexpr std::string_view kOutcomeEntry = "brigade.outcome";
constexpr std::string_view kDurationEntry = "brigade.duration";
constexpr std::string_view kRouteEntry = "brigade.route";
constexpr std::string_view kVisitorEntry = "brigade.visitor";
constexpr std::array kFactEntries{kIdEntry,       kSaveEntry,    kSavedEntry,      kDoneEntry,
                                  kStatusEntry,   kDetailsEntry, kGrpcStatusEntry, kOutcomeEntry,
                                  kDurationEntry, kRouteEntry,   kVisitorEntry};

// The status 200 proves no success: gRPC errors have it, and so has a response that broke off.
// `details` is Envoy's RESPONSE_CODE_DETAILS.
bucket::Outcome outcome_despite_ok(std::string_view details, std::string_view grpc_status) {
  using bucket::Outcome;
  if (details.empty() || details == "via_upstream") {
    const bool deadline_or_unavailable = grpc_status == "4" || grpc_status == "14";
    return grpc_status.empty() || grpc_status == "0" ? Outcome::kOk
           : deadline_or_unavailable                 ? Outcome::kOverload
                                                     : Outcome::kIgnore;
  }
  if (details.starts_with("upstream_") || details == "response_timeout" ||
      details == "no_healthy_upstream") {
    return Outcome::kOverload;
  }
  // A slow visitor can cause these timeouts too. What remains was answered by Envoy itself.
  const bool left = details.starts_with("downstream_") || details.ends_with("remote_reset") ||
                    details.ends_with("_timeout");
  return left ? Outcome::kLeft : Outcome::kIgnore;
}

}  // namespace

bool RequestFacts::is_fact(const Entry& entry) {
  return std::ranges::contains(kFactEntries, entry.key);
}

RequestFacts RequestFacts::take_from(std::vector<Entry>& entries) {
  RequestFacts facts;
  std::optional<bucket::Outcome> named;
  std::string_view details;
  std::string_view grpc_status;
  std::string_view route;
  std::string_view visitor;
  for (const Entry& entry : entries) {
    if (entry.key == kIdEntry) {
      facts.id = entry.value;
    } else if (entry.key == kSaveEntry) {
      facts.save_as = saved_text(entry.value);
    } else if (entry.key == kSavedEntry) {
      facts.saved = SavedDescriptor::read(entry.value);
      facts.unreadable = !facts.saved;
    } else if (entry.key == kStatusEntry) {
      facts.outcome = api::outcome_of_status(entry.value).value_or(bucket::Outcome::kIgnore);
    } else if (entry.key == kDetailsEntry) {
      details = entry.value;
    } else if (entry.key == kGrpcStatusEntry) {
      grpc_status = entry.value;
    } else if (entry.key == kOutcomeEntry && !entry.value.empty()) {
      named = api::read_outcome(entry.value).value_or(bucket::Outcome::kIgnore);
    } else if (entry.key == kRouteEntry) {
      route = entry.value;
    } else if (entry.key == kVisitorEntry) {
      visitor = bucket::TrustedProxies().visitor_in(entry.value);
    } else if (entry.key == kDurationEntry) {
      facts.latency = base::parse_duration(entry.value);
    }
    facts.done = facts.done || entry.key == kDoneEntry;
  }
  facts.route = node::route_of(route, visitor);
  // These are "request_rate_limited", "local_rate_limited" and the like, with any status.
  const bool limited = details.ends_with("rate_limited");
  facts.may_be_refused = !facts.saved && (limited || details.empty());
  if (limited) {
    facts.outcome = bucket::Outcome::kIgnore;
  } else if (facts.outcome == bucket::Outcome::kOk) {
    facts.outcome = outcome_despite_ok(details, grpc_status);
  }
  facts.outcome = named.value_or(facts.outcome);
  std::erase_if(entries, is_fact);
  return facts;
}

}  // namespace brigade::envoy
