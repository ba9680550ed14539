#include "node/owner/strict_batches.h"

#include <algorithm>
#include <bitset>
#include <iterator>

#include "node/types/key_space.h"

namespace brigade::node {
namespace {

void add_takes(const Requester& from, std::vector<StrictTake>&& takes,
               StrictBatches::Batch& batch) {
  batch.takes.push_back(from);
  std::ranges::move(takes, std::back_inserter(batch.command.takes));
}

template <class Takes, class Settles>
void take_first(Takes& takes, Settles& settles, std::size_t most, StrictBatches::Batch& batch) {
  for (; !takes.empty() && batch.command.takes.size() + takes.front().command.size() <= most;
       takes.pop_front()) {
    add_takes(takes.front().from, std::move(takes.front().command), batch);
  }
  for (; !settles.empty() && batch.settles.size() < most; settles.pop_front()) {
    batch.settles.push_back(std::move(settles.front().from));
    batch.command.settles.push_back(std::move(settles.front().command));
  }
}

Tokens capped(Tokens sum) {
  return std::min(sum, Tokens::micro(Tokens::kMaxMicro));
}

// A request that release b7c2029 charged is remembered under its former id (protocol 8.7).
template <class Request>
KeyHash id_in_store(const Request& request, const TokenStore& store) {
  if (request.former_id == KeyHash{}) {
    return request.id;
  }
  const Reservation* reserved = store.reservations().find(request.former_id);
  const bool known = reserved != nullptr ? reserved->bucket == request.ledger
                                         : store.request_ids().find(request.former_id).has_value();
  return known ? request.former_id : request.id;
}

// They count from when the take was decided, as its `remaining` does.
void tell_sliding_times(const StrictTake& take, const TokenStore& store, ShardTime decided,
                        StrictAnswer& answer) {
  const bucket::SlidingLog& log = store.strict().windows().log_of(take.ledger.key);
  const ConfigRecord* const policy =
      log.empty() ? nullptr : store.policy_of(take.ledger.limit, take.ledger.key, take.key_text);
  if (policy == nullptr || !policy->spec.sliding || policy->spec.blocked()) {
    return;
  }
  const Tokens number = policy->spec.burst;
  const Duration length = bucket::sliding_length(policy->spec);
  const Tokens left = std::max(Tokens{}, number - log.used(length, decided));
  const Tokens next = std::min(number, Tokens::whole(left.floor() + 1));
  answer.window_left = log.wait(number - next, length, decided);
  answer.empty_in = log.wait({}, length, decided);
}

}  // namespace

StrictTake StrictBatches::take_for(const OwnerRequest& request, Tokens floor,
                                   const TokenStore& store, bool no_room,
                                   std::int64_t window) const {
  const DecisionRequest& asked = request.asked;
  StrictTake take{
      .ledger = asked.ledger,
      .id = id_in_store(asked, store),
      .cost = asked.cost,
      .floor = floor,
      .peek = request.peeks(),
      .reserve = request.reserves(),
      .holder = asked.ticket,
      .charge = asked.charge,
      .no_room = no_room,
      .priority = asked.priority,  // the limit may change before the take is applied
      .only_counts = asked.only_counts,
      .call = asked.call,
      .report = *asked.report,
      .is_hold = asked.is_hold && asked.reserve && store.meta().version >= kRealCostVersion};
  if (take.report) {
    take.report->window = window;
  }
  const ConfigRecord* limit = asked.key_text.empty() ? nullptr : store.limit(asked.ledger.limit);
  // A refund that is applied first may erase the key's counter, and its text with it. So may that
  // of a waiting request's earlier try.
  const bool misses_next_entry = !takes_.empty() && waiting_takes_ + kRequestLimitsMax > kBatchMax;
  const bool may_erase = may_refund_ || misses_next_entry || asked.queue;
  // A redacted text replaces the whole secret, which another caller may have had stored.
  const bool may_rename = KeySpace::is_redacted(asked.key_text);
  if (limit != nullptr &&
      (!limit->spec.match.empty() ||
       (!request.peeks() && !no_room &&
        lacks_key_text(store.counters(), asked.ledger, may_erase || may_rename)))) {
    take.key_text = asked.key_text;
  }
  return take;
}

void StrictBatches::decide(Requester from, std::vector<StrictTake> takes, base::TimePoint now) {
  if (takes_.size() >= kTakesMax) {
    return;  // it is asked again
  }
  if (takes_.empty()) {
    waiting_costs_ = {};
    waiting_takes_ = 0;
  }
  for (StrictTake& take : takes) {
    Tokens& waiting = waiting_costs_[take.ledger.key.low % waiting_costs_.size()];
    waiting = capped(waiting + (take.peek ? Tokens{} : take.cost));
    take.joins_next = &take != &takes.back();
    may_refund_ = may_refund_ || take.report.has_value();
  }
  waiting_takes_ += takes.size();
  takes_.push_back({std::move(from), std::move(takes), now});
}

bool StrictBatches::surely_fits(const OwnerRequest& request, Tokens floor, const TokenStore& store,
                                ShardTime now) const {
  const DecisionRequest& asked = request.asked;
  const std::size_t at = asked.ledger.key.low % waiting_costs_.size();
  const Tokens ahead = capped(sent_costs_[at] + (takes_.empty() ? Tokens{} : waiting_costs_[at]));
  StrictTake look{.ledger = asked.ledger,
                  .id = {},
                  .cost = capped(ahead + asked.cost),
                  .floor = floor,
                  .peek = true};
  look.priority = asked.priority;
  look.key_text = asked.key_text;
  const auto answer = request.peeks() ? std::nullopt : store.preview(look, now);
  return answer && answer->admitted;
}

void StrictBatches::settle(NodeId from, const SettlementRequest& request, const TokenStore& store,
                           std::shared_ptr<const Settled> told) {
  if (request.ticket != SettlementRequest::kClose && !settling_.insert(request.ticket).second) {
    return;
  }
  settles_.push_back({Requester{.node = from, .ticket = request.ticket, .told = std::move(told)},
                      StrictSettle{.ledger = request.ledger,
                                   .id = id_in_store(request, store),
                                   .actual = request.actual,
                                   .holder = request.holder,
                                   .cost = request.cost}});
  settles_.back().command.calls_off = request.calls_off;
  settles_.back().command.call = request.call;
  settles_.back().command.settler = request.settler;
  settles_.back().command.step = request.step;
}

std::vector<Requester> StrictBatches::take_settles(
    const std::function<bool(const LedgerId&)>& is_declined) {
  std::vector<Requester> taken;
  if (!under_way_) {
    std::erase_if(settles_, [&](const auto& one) {
      const bool declined =
          one.command.step.act != CallStep::Act::kNote && is_declined(one.command.ledger);
      if (declined) {
        taken.push_back(one.from);
        settling_.erase(one.from.ticket);
      }
      return declined;
    });
  }
  return taken;
}

std::vector<Requester> StrictBatches::take_overdue(
    base::TimePoint now, const std::function<bool(const LedgerId&)>& is_early) {
  const base::TimePoint oldest = now - base::seconds(1);
  std::vector<Requester> taken;
  if (!under_way_ && !takes_.empty() && (takes_.front().since < oldest || is_early)) {
    std::erase_if(takes_, [&](const auto& one) {
      const StrictTake& first = one.command.front();
      const bool overdue =
          (one.since < oldest ||
           (is_early && std::ranges::any_of(one.command, is_early, &StrictTake::ledger))) &&
          !first.charge && !first.only_counts;
      if (overdue) {
        taken.push_back(one.from);
      }
      return overdue;
    });
  }
  return taken;
}

StrictBatches::Batch StrictBatches::take_unchanging(
    const std::function<bool(std::span<const StrictTake>)>& answers) {
  Batch taken;
  if (under_way_) {
    return taken;
  }
  std::bitset<4096> changed;  // keys; a collision only costs an entry
  const auto bit_of = [&](const LedgerId& id) { return id.key.low % changed.size(); };
  for (const auto& one : settles_) {
    changed.set(bit_of(one.command.ledger));
  }
  std::erase_if(takes_, [&](const auto& one) {
    const auto is_changed = [&](const StrictTake& take) {
      return changed.test(bit_of(take.ledger));
    };
    if (std::ranges::any_of(one.command, is_changed) || !answers(one.command)) {
      for (const StrictTake& take : one.command) {
        changed.set(bit_of(take.ledger));
      }
      return false;
    }
    add_takes(one.from, std::vector(one.command), taken);
    return true;
  });
  return taken;
}

std::optional<StrictBatches::Batch> StrictBatches::next(ShardTime now) {
  if (under_way_ || (takes_.empty() && settles_.empty())) {
    return std::nullopt;
  }
  under_way_ = true;
  sent_costs_ = waiting_costs_;
  Batch batch{.command = {.stamp = now}};
  take_first(takes_, settles_, kBatchMax, batch);
  waiting_takes_ -= batch.command.takes.size();
  const auto is_report = [](const StrictTake& take) { return take.report.has_value(); };
  may_refund_ = !batch.settles.empty() || std::ranges::any_of(batch.command.takes, is_report) ||
                (may_refund_ && !takes_.empty());
  for (const Requester& one : batch.settles) {
    settling_.erase(one.ticket);
  }
  return batch;
}

StrictBatches::Batch StrictBatches::clear() {
  Batch all;
  take_first(takes_, settles_, SIZE_MAX, all);
  ended();
  settling_.clear();
  return all;
}

DecisionReply StrictBatches::reply_to(Ticket ticket, const StrictAnswer& answer) {
  DecisionReply reply{.ticket = ticket,
                      .verdict = answer.admitted ? Verdict::kAdmitted : Verdict::kRefused,
                      .remaining = answer.remaining,
                      .retry_after = answer.retry_after,
                      .again = answer.applied == Applied::kDuplicate,
                      .own = answer.own,
                      .overdraft = answer.overdraft,
                      .window_left = answer.window_left,
                      .empty_in = answer.empty_in,
                      .call = answer.call,
                      .is_held_up = answer.is_held_up,
                      .extra = answer.extra,
                      .is_late = answer.is_late};
  if (answer.costlier) {
    reply.verdict = Verdict::kBadRequest;
  } else if (answer.applied == Applied::kRefused) {
    reply.verdict = Verdict::kUnknownLimit;
  } else if (answer.applied == Applied::kNoRoom) {
    reply.verdict = Verdict::kTooManyKeys;
  } else if (answer.applied == Applied::kNotYet) {
    reply.verdict = Verdict::kNoRights;
  }
  return reply;
}

void StrictBatches::add_waits(const StrictBatch& batch, const RoomWaits& waits,
                              const QuotaOwner& counters, Outcome& outcome) {
  for (std::size_t i = 0; i < batch.takes.size(); ++i) {
    const StrictTake& take = batch.takes[i];
    StrictAnswer& one = outcome.answers[i];
    one.window_left = counters.window_left(take.ledger, waits.now);
    tell_sliding_times(take, waits.store, batch.stamp, one);
    if (const Reservations& open = waits.store.reservations();
        !one.admitted && !take.charge && !open.empty()) {
      const ConfigRecord* const policy =
          waits.store.policy_of(take.ledger.limit, take.ledger.key, take.key_text);
      one.is_held_up = policy != nullptr && open.hold_up(policy->spec, take.ledger.key,
                                                         take.priority, take.cost - one.remaining);
    }
    const bool lacks_room = one.applied == Applied::kNoRoom;
    if (one.retry_after != base::Duration::max() && !lacks_room) {
      continue;
    }
    const auto [engine, config, table] = waits.store.engine_of(take.ledger, take.key_text, true);
    if (config == nullptr) {
      continue;
    }
    const bucket::LimitSpec& spec = config->spec;
    const Tokens needed = spec.needed(take.charge ? Tokens{} : take.cost) + take.floor_in(spec);
    if (table != nullptr) {
      one.retry_after = lacks_room
                            ? counters.wait_for_room(*table, spec, waits.now)
                            : counters.wait_for(*table, spec, take.ledger.key, needed, waits.now);
    } else if (lacks_room) {
      one.retry_after = waits.of(spec, spec.name, take.ledger.key);
    }
  }
}

}  // namespace brigade::node
