// The words for outcomes, which are the same in all protocols.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "bucket/outcome.h"
#include "node/types/decision.h"
#include "node/types/reservations.h"

namespace brigade::api {

// In the order of bucket::Outcome.
constexpr std::array<std::string_view, 4> kOutcomeWords{"ok", "overload", "ignore", "left"};
constexpr const char* kExpectedOutcome = "expected ok, overload, ignore or left";
constexpr const char* kRateDoesNotAdapt =
    "this limit takes no reports: expected one with `adapt` and no `in_flight`; a slot is settled "
    "with its outcome instead";

// Accepts any case.
[[nodiscard]] inline std::optional<bucket::Outcome> read_outcome(std::string_view word) {
  const auto alike = [](char given, char lower) { return (given | ' ') == lower; };
  for (std::size_t i = 0; i < kOutcomeWords.size(); ++i) {
    if (std::ranges::equal(word, kOutcomeWords[i], alike)) {
      return static_cast<bucket::Outcome>(i);
    }
  }
  return std::nullopt;
}

// Why a renewal failed.
constexpr const char* kNotRenewable =
    "until every member runs a newer program, only a slot can be renewed: see `brigade members`";
constexpr const char* kRenewalTooLate =
    "the reservation or slot has ended: it was settled, or not renewed in time, or a crash has "
    "lost it";
constexpr const char* kRenewalUnconfirmed =
    "the shard's leader or the node that issued it did not answer in time: renew it again";

// For how long a renewal keeps its slot or reservation.
[[nodiscard]] inline std::int64_t renewed_ms(const node::SettleReply& reply) {
  const bool is_slot = reply.hold > base::Duration::zero();
  return (is_slot ? reply.hold : node::Reservations::kRenewedFor) / base::milliseconds(1);
}

}  // namespace brigade::api
