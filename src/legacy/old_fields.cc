// Reads the stored records of release b7c2029, and the parts that they share with its commands.
#include <optional>
#include <utility>

#include "legacy/old_commands.h"
#include "schema/b7c2029/records.capnp.h"
#include "wire/envelope.h"

namespace brigade::legacy {
namespace {

Rate read_rate(std::int64_t nano, Checks& checks) {
  checks.expect(nano >= 0, "a rate is negative");
  return checks.rate(nano < 0 ? 0 : nano);
}

OldShare read_share(old::LedgerRecord::Share::Reader from, Checks& checks) {
  OldShare share{.held = {.rate = read_rate(from.getRate(), checks),
                          .size = checks.held(from.getSize()),
                          .keep = from.getKeep()},
                 .epoch = node::Epoch(from.getEpoch()),
                 .shrinking = std::nullopt};
  if (from.getShrinking()) {
    share.shrinking = {.rate = read_rate(from.getShrinkingRate(), checks),
                       .size = checks.held(from.getShrinkingSize()),
                       .keep = from.getShrinkingKeep()};
    checks.expect(
        share.shrinking->rate <= share.held.rate && share.shrinking->size <= share.held.size,
        "a share grows while it shrinks");
  }
  return share;
}

void restore_ledger(OldShard& shard, old::LedgerRecord::Reader from, Checks& checks) {
  OldLedger ledger{.rate = read_rate(from.getRate(), checks),
                   .burst = checks.held(from.getBurst()),
                   .pool = {.level = checks.held(from.getPoolLevel()),
                            .refilled = checks.span(from.getPoolRefilled())}};
  OldRights all;
  for (const auto one : from.getShares()) {
    const OldShare share = read_share(one, checks);
    if (share.held.rate > Rate::nano_per_second(Rate::kMaxNano) - all.rate ||
        share.held.size > Tokens::micro(Tokens::kMaxMicro) - all.size) {
      return checks.refuse("the shares of a limit are too large");
    }
    all = {.rate = all.rate + share.held.rate, .size = all.size + share.held.size};
    ledger.shares.emplace(Account(one.getAccount()), share);
  }
  const OldRights pool = ledger.pool_rights();
  checks.expect(pool.rate.nano_per_second() == from.getPoolRate() &&
                    pool.size.micro() == from.getPoolSize() &&
                    ledger.pool.level <= std::max(Tokens{}, pool.size),
                "the shares of a limit do not add up");
  shard.ledgers.emplace(read_id(from.getId()), std::move(ledger));
}

void restore_reservation(OldShard& shard, old::Reservation::Reader from, Checks& checks) {
  node::Reservation one{.id = {.high = from.getIdHigh(), .low = from.getIdLow()},
                        .bucket = read_id(from.getBucket()),
                        .since = checks.span(from.getSince()),
                        .reserved = checks.held(from.getReserved()),
                        .remaining = checks.held(from.getRemaining()),
                        .refundable = checks.held(from.getRefundable()),
                        .holder = from.getHolder(),
                        .repeated = from.getRepeated(),
                        .settled = from.getSettled(),
                        .actual = checks.held(from.getActual()),
                        .refunded = checks.held(from.getRefunded())};
  const Tokens open = shard.reservations.refundable(one.bucket.limit, one.bucket.key);
  checks.expect(open + one.refundable <= Tokens::micro(Tokens::kMaxMicro) &&
                    node::consistent(one) && shard.reservations.add(std::move(one)),
                "a reservation makes no sense");
}

void restore_slow_limit(OldShard& shard, old::AheadLimitRecord::Reader from, Checks& checks) {
  shard.slow[wire::to_text(from.getLimit())] = {
      .terms = {.rate = read_rate(from.getRate(), checks), .size = checks.held(from.getSize())},
      .fresh = {.level = checks.held(from.getFreshLevel()),
                .refilled = checks.span(from.getFreshRefilled())},
      .implicit = from.getImplicit()};
}

void restore_slow_key(OldShard& shard, old::AheadKeyRecord::Reader from, Checks& checks) {
  const LedgerId id = read_id(from.getId());
  const auto limit = shard.slow.find(id.limit);
  if (limit == shard.slow.end()) {
    return checks.refuse("a key has no limit");
  }
  limit->second.keys[id.key] = {.level = checks.tokens(from.getLevel()),
                                .refilled = checks.span(from.getRefilled())};
}

void restore_config(OldShard& shard, old::ConfigRecord::Reader from, Checks& checks) {
  const bucket::LimitSpec spec = read_spec(from.getSpec(), checks);
  shard.limits[spec.name] = {.spec = spec,
                             .version = node::Version(from.getVersion()),
                             .created = node::Version(from.getCreated())};
}

void restore_session(OldShard& shard, old::SessionRecord::Reader from) {
  const Account account(from.getAccount());
  shard.sessions[account] = {.account = account,
                             .node = NodeId(from.getNode()),
                             .boot = {.high = from.getBootHigh(), .low = from.getBootLow()},
                             .start = from.getStart(),
                             .attempt = from.getAttempt()};
}

void restore_record(OldShard& shard, old::StateRecord::Reader record, Checks& checks) {
  switch (record.which()) {
    case old::StateRecord::META: {
      const auto meta = record.getMeta();
      shard.now = checks.span(meta.getStamp());
      shard.config_version = node::Version(meta.getConfigVersion());
      shard.swept = read_id(meta.getSwept());
      return;
    }
    case old::StateRecord::CONFIG:
      return restore_config(shard, record.getConfig(), checks);
    case old::StateRecord::TOMBSTONE: {
      const auto one = record.getTombstone();
      shard.tombstones[wire::to_text(one.getLimit())] = {.deleted = checks.span(one.getDeleted()),
                                                         .refill = checks.wait(one.getRefill())};
      return;
    }
    case old::StateRecord::SESSION:
      return restore_session(shard, record.getSession());
    case old::StateRecord::LEDGER:
      return restore_ledger(shard, record.getLedger(), checks);
    case old::StateRecord::STRICT: {
      const auto one = record.getStrict();
      shard.strict[read_id(one.getId())].level = {.level = checks.held(one.getLevel()),
                                                  .refilled = checks.span(one.getRefilled())};
      return;
    }
    case old::StateRecord::STRICT_ID: {
      const auto one = record.getStrictId();
      const KeyHash id{.high = one.getIdHigh(), .low = one.getIdLow()};
      shard.ids[id] = {.id = id,
                       .applied = checks.span(one.getApplied()),
                       .remaining = checks.tokens(one.getRemaining())};
      return;
    }
    case old::StateRecord::OVERRIDE: {
      const node::SetOverride one = read_override(record.getOverride(), checks);
      shard.overrides[{one.limit, one.node}] = one;
      return;
    }
    case old::StateRecord::NODE: {
      const auto one = record.getNode();
      const NodeId id(one.getNode());
      shard.nodes[id] = {
          .node = id, .generation = one.getGeneration(), .removed = one.getRemoved()};
      return;
    }
    case old::StateRecord::RESERVATION:
      return restore_reservation(shard, record.getReservation(), checks);
    case old::StateRecord::AHEAD_LIMIT:
      return restore_slow_limit(shard, record.getAheadLimit(), checks);
    case old::StateRecord::AHEAD_KEY:
      return restore_slow_key(shard, record.getAheadKey(), checks);
  }
  checks.refuse("an unknown record");
}

}  // namespace

LedgerId read_id(old::LedgerId::Reader from) {
  return {.limit = wire::to_text(from.getLimit()),
          .key = {.high = from.getKeyHigh(), .low = from.getKeyLow()}};
}

bucket::LimitSpec read_spec(old::LimitSpec::Reader from, Checks& checks) {
  bucket::LimitSpec spec;
  spec.name = wire::to_text(from.getName());
  spec.rate = read_rate(from.getRate(), checks);
  spec.burst = checks.held(from.getBurst());
  spec.per_key = from.getPerKey();
  spec.mode = checks.choice(from.getMode(), bucket::Mode::kStrict, "mode");
  const auto sizing = from.getSizing();
  spec.sizing = {.min = checks.tokens(sizing.getMin()),
                 .max = checks.tokens(sizing.getMax()),
                 .threshold_high = sizing.getThresholdHigh(),
                 .threshold_low = sizing.getThresholdLow(),
                 .growth = sizing.getGrowth(),
                 .shrink = sizing.getShrink()};
  const auto lend = from.getLend();
  spec.lend = {.enabled = lend.getEnabled(),
               .reserve = checks.tokens(lend.getReserve()),
               .unused_share = lend.getMaxShare()};
  spec.fairness = checks.choice(from.getFairness(), bucket::Fairness::kUnused, "fairness");
  for (const auto one : from.getPriorities()) {
    spec.priorities.push_back(
        {.name = wire::to_text(one.getName()), .reserved = one.getReserved()});
  }
  spec.queue = {.max_wait = checks.span(from.getMaxWait()), .max_waiting = from.getMaxWaiting()};
  spec.unused_keep = from.getOnIsolated() == old::OnIsolated::KEEP;
  spec.shadow = from.getShadow();
  spec.max_keys = from.getMaxKeys();
  checks.expect(!spec.blocked(), "a limit has no rate");
  if (const base::Status status = bucket::validate(spec); !status) {
    checks.refuse("a limit makes no sense: " + status.error().message);
  }
  return spec;
}

node::SetOverride read_override(old::Override::Reader from, Checks& checks) {
  const auto amount = [&](bool given, std::int64_t micro) {
    return given ? std::optional(checks.tokens(micro)) : std::nullopt;
  };
  return {.limit = wire::to_text(from.getLimit()),
          .node = NodeId(from.getNode()),
          .rule = {.pin = amount(from.getHasPin(), from.getPin()),
                   .min = amount(from.getHasMin(), from.getMin()),
                   .max = amount(from.getHasMax(), from.getMax()),
                   .freeze = from.getFreeze(),
                   .no_lend = from.getNoLend(),
                   .author = wire::to_text(from.getAuthor()),
                   .reason = wire::to_text(from.getReason()),
                   .expires_ms = from.getExpiresMs()}};
}

base::Status restore(OldShard& shard, std::string_view record) {
  return wire::from_bytes(record, [&](capnp::MessageReader& message, Checks& checks) {
    restore_record(shard, message.getRoot<old::StateRecord>(), checks);
  });
}

}  // namespace brigade::legacy
