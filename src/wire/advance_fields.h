// schema/advances.capnp
#pragma once

#include <cstdint>

#include "node/types/advances.h"
#include "wire/common_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::AdvanceAsk& ask) {
  to.setUnit(ask.unit.micro());
  to.setHolder(text(ask.holder));
}
template <class Reader>
node::AdvanceAsk get_advance_ask(Reader from, Checks& checks) {
  return {.unit = checks.held(from.getUnit()), .holder = to_text(from.getHolder())};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::AdvanceGrant& grant) {
  to.setAmount(grant.amount.micro());
  to.setCover(grant.cover.micro());
  to.setLasts(grant.lasts.count());
}
template <class Reader>
void get(Reader from, node::AdvanceGrant& grant, Checks& checks) {
  grant = {.amount = checks.held(from.getAmount()),
           .cover = checks.held(from.getCover()),
           .lasts = checks.span(from.getLasts())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::OpenAdvance& open) {
  put(options, to.initLedger(), open.ledger);
  put_hash(to, open.id);
  to.setNode(open.node.value());
  to.setHolder(text(open.holder));
  to.setAmount(open.amount.micro());
  to.setLasts(open.lasts.count());
  to.setRecalled(open.is_recalled);
}
template <class Reader>
void get(Reader from, node::OpenAdvance& open, Checks& checks) {
  get(from.getLedger(), open.ledger, checks);
  open.id = get_hash(from);
  open.node = base::NodeId(from.getNode());
  open.holder = to_text(from.getHolder());
  open.amount = checks.held(from.getAmount());
  open.lasts = checks.span(from.getLasts());
  open.is_recalled = from.getRecalled();
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::DeputyRequest& request) {
  to.setTicket(request.ticket);
  to.setSender(request.sender);
  to.setOldest(request.oldest);
  to.setLimit(text(request.limit));
  to.setKey(blob(request.key));
  to.setCost(request.cost.micro());
  to.setPriority(text(request.priority));
  to.setPeek(request.peek);
  to.setMaxBurst(request.max_burst);
  to.setCount(request.count);
  to.setPeriodS(request.period_s);
  to.setRepeated(request.repeated);
}
template <class Reader>
void get(Reader from, node::DeputyRequest& request, Checks& checks) {
  request = {.ticket = from.getTicket(),
             .sender = from.getSender(),
             .oldest = from.getOldest(),
             .limit = to_text(from.getLimit()),
             .key = to_blob(from.getKey()),
             .cost = checks.held(from.getCost()),
             .priority = to_text(from.getPriority()),
             .peek = from.getPeek(),
             .max_burst = from.getMaxBurst(),
             .count = from.getCount(),
             .period_s = from.getPeriodS(),
             .repeated = from.getRepeated()};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::DeputyReply& reply) {
  to.setTicket(reply.ticket);
  to.setState(static_cast<std::uint8_t>(reply.state));
  to.setVerdict(static_cast<std::uint8_t>(reply.verdict));
  to.setSource(static_cast<std::uint8_t>(reply.source));
  to.setReason(static_cast<std::uint8_t>(reply.reason));
  to.setExempt(reply.exempt);
  to.setRemaining(reply.remaining.micro());
  to.setRetryAfter(reply.retry_after.count());
  to.setBurst(reply.burst.micro());
  to.setRate(reply.rate.nano_per_second());
  to.setRateParts(reply.rate.parts());
  to.setWindowLeft(reply.window_left.count());
}
template <class Reader>
void get(Reader from, node::DeputyReply& reply, Checks& checks) {
  reply = {.ticket = from.getTicket(),
           .state = checks.choice(from.getState(), node::DeputyReply::State::kDeclined, "state"),
           .verdict = checks.choice(from.getVerdict(), node::Verdict::kChargeUnwanted, "verdict"),
           .source = checks.choice(from.getSource(), node::Source::kShadow, "source"),
           .reason = checks.choice(from.getReason(), node::Reason::kUnavailable, "reason"),
           .exempt = from.getExempt(),
           .remaining = checks.tokens(from.getRemaining()),
           .retry_after = checks.wait(from.getRetryAfter()),
           .burst = checks.held(from.getBurst()),
           .rate = checks.rate(from.getRate(), from.getRateParts()),
           .window_left = checks.wait(from.getWindowLeft())};
}

}  // namespace brigade::wire
