// A decision that a shard's leader, perhaps on this node, takes for us.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/decide/owner_decision.h"
#include "node/decide/reservation_client.h"

namespace brigade::node {

struct PendingDecision {
  // It begins in one of the first two states, and never returns to an earlier one.
  enum class State : std::uint8_t {
    kAsking,
    kPresumingFull,  // its slots were all taken lately: it is refused if no leader answers
    kCounting,       // served without tokens: it has `told`, and asks only to count the use
    kCounted,        // that use is counted
  };

  DecisionRequest request;
  Ticket client = 0;  // whom it is for; or `multi`, an acquire of several limits
  Ticket multi = 0;
  TimePoint begun;
  TimePoint deadline;
  TimePoint asked;  // first, on the fast line
  TimePoint retry_at;
  TimePoint look_again;          // not before, whatever is heard of leaders
  TimePoint wait_until;          // until then, Waiters may try it again after a refusal
  bool clients_id = false;       // the id was given by the client, and may be used again
  std::uint32_t unanswered = 0;  // requests of which nobody said that nothing was taken for them
  std::uint32_t misses = 0;      // copies since a leader last decided one
  bool has_room = false;         // it is in the Backpressure, until its first reply
  bool in_memory = false;        // its limit's owner answers without the log
  bool dated = true;             // its copies say when they were sent
  bool pointed = false;          // asked where the last answer pointed to
  bool regional = false;         // advances may hold some of its key's tokens
  bool may_use_leases = false;   // if its owner refuses it, and counts that towards no ban
  bool named = false;            // its id follows from a name by which its client may report it
  bool is_last = false;          // of several limits, and without a reservation
  std::uint64_t kept_as = 0;     // as DecisionReply::call, once it is admitted
  std::uint64_t user = 0;        // who may settle it
  std::string key;               // as the client wrote it
  DecisionTerms terms;
  std::size_t part = 0;                                 // its position in `multi`
  std::optional<ReservationClient::Overdraft> settles;  // charges it: nobody else waits
  ReservationId slot = {};                              // the id of the slot that it asks for
  TimePoint attempt_began = {};
  TimePoint aged_at = {};  // when the age of its report was right
  std::uint64_t attempt_term = 0;
  std::unique_ptr<Decision> told = {};  // what the client will be told
  State state = State::kAsking;
  // Of a joint request: the parts that travel with this one.
  std::vector<PendingDecision> others = {};
  bool is_joint = false;

  [[nodiscard]] bool is(State other) const { return state == other; }
  // Turns it into a new request that only counts the use of this one (protocol 6.23).
  void count_only(Decision decision, Ticket ticket, TimePoint until) {
    told = std::make_unique<Decision>(std::move(decision));
    request.ticket = ticket;
    request.only_counts = true;
    request.slot = {};
    request.ban = {};
    end_round();
    deadline = until;
    wait_until = begun;
    unanswered = 0;
    may_use_leases = false;
    state = State::kCounting;
  }
  // A copy is about to be sent to the leader of `term`. It begins the attempt `next` if no earlier
  // one can be charged, and a round with the same number if the last one is over.
  void note_copy(const Attempt& next, std::uint64_t term, TimePoint now) {
    if (request.round.term != term) {
      request.round = {.number = next.number, .term = term};
    }
    if (unanswered == 0) {
      request.attempt = next;
      request.strict = terms.source == Source::kStrict;
      attempt_began = now;
      attempt_term = term;
    }
    request.attempt_age = term == attempt_term ? Duration(0) : now - attempt_began + Duration(1);
    request.sent =
        dated && !request.charge && !request.only_counts ? now.time_since_epoch() : Duration(0);
    if (std::optional<UseReport> report = *request.report) {
      report->age += now - std::exchange(aged_at, now);
      request.report.set(report);
    }
    ++unanswered;
    ++misses;
  }
  // Whether the reply is about an earlier round. A copy of a later one may be charged.
  [[nodiscard]] bool is_outdated(const DecisionReply& reply) const {
    return reply.round.number != 0 && reply.round.number != request.round.number;
  }
  void add_key_text() {
    if (request.key_text.empty()) {
      request.key_text = key.substr(0, bucket::kKeyMax);
    }
    std::ranges::for_each(others, &PendingDecision::add_key_text);
  }
  // A leader has answered a copy. Without an answer from the log, it may hold the other parts.
  void note_answer(const DecisionReply& reply) {
    unanswered -= unanswered > 0 ? 1 : 0;
    for (PendingDecision& other : others) {
      other.unanswered -=
          other.unanswered > 0 && (!request.strict || !reply.others.empty()) ? 1 : 0;
    }
  }
  void end_round() { request.round = {}; }
  // After a leader has declined a copy: whether a new attempt is safe. If so, it is prepared.
  bool tries_again(const DecisionReply& declined) {
    if (unanswered == 0 && !clients_id) {  // only the log charges a client's id once
      terms.source = declined.strict ? Source::kStrict : Source::kHome;
    }
    return unanswered == 0;
  }
  // Notes what the reply says of the call. Returns whether another request with its id was counted.
  bool note_call(const DecisionReply& reply, Decision& decision) {
    // An exempt key has no calls, so its owner can only have repeated this request's own answer.
    const bool is_of_other_try = !reply.exempt && reply.call != request.call.number;
    const bool repeats = reply.again && (clients_id || (request.repeatable && is_of_other_try));
    decision.repeated = repeats && reply.verdict != Verdict::kBadRequest;
    decision.verdict = repeats && !decision.repeated ? Verdict::kIdCostlier : decision.verdict;
    kept_as = reply.call;
    return repeats;
  }
  // What settles it, or calls it off.
  [[nodiscard]] SettlementRequest settlement() const {
    return {.shard = request.shard,
            .ledger = request.ledger,
            .id = request.id,
            .holder = clients_id ? request.ticket : 0,
            .cost = request.reserve || clients_id ? Tokens{} : request.cost,
            .former_id = request.former_id,
            .key_text = request.key_text,
            .call = request.call};
  }
  [[nodiscard]] ReservationClient::IssuedReservation reservation_for(
      const Decision& admitted) const {
    ReservationClient::IssuedReservation given{
        .bucket = {}, .request = {}, .reserved = request.cost};
    if (admitted.source != Source::kShadow || is(State::kCounted)) {
      given.request = settlement();
      given.request->holder = 0;
    }
    return given;
  }
  // A request that nobody answered may have been charged, or may be still: its leader can have
  // logged it or can have been cut off with it.
  [[nodiscard]] bool may_be_charged() const {
    return unanswered > 0 && !request.peek && (request.cost > Tokens{} || request.slot.wanted);
  }
  // Strict limits know each acquire by its id. What a client may repeat is called off only as one
  // of several limits. A charge never is: it was used.
  [[nodiscard]] bool refundable() const {
    const bool strict = terms.source == Source::kStrict;
    return !request.charge &&
           (request.reserve || (strict && (!clients_id || is_last) && !request.only_counts));
  }
  // The decision when no leader has answered by the deadline.
  [[nodiscard]] Decision unanswered_decision() const {
    const bool presumed_full = is(State::kPresumingFull);
    const Verdict verdict = presumed_full ? Verdict::kRefused : Verdict::kNoRights;
    return {.verdict = terms.never ? Verdict::kNever : verdict,
            .source = terms.source,
            .reason = presumed_full ? Reason::kNoSlot : Reason::kNone,
            .retry_after = presumed_full ? base::seconds(1) : Duration::zero(),
            .burst = terms.burst,
            .rate = terms.rate};
  }
};

}  // namespace brigade::node
