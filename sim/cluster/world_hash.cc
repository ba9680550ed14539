// What goes into the hash of a run. Two runs with the same hash have given the same answers and
// sent the same bytes, at the same times.
#include <array>
#include <bit>
#include <cstdint>
#include <string_view>

#include "sim/cluster/world.h"
#include "wire/peer_codec.h"

namespace brigade::sim {
namespace {

void add_numbers(std::uint64_t& hash, auto... numbers) {
  const std::array all{static_cast<std::uint64_t>(numbers)...};
  const auto bytes = std::bit_cast<std::array<char, sizeof(all)>>(all);
  hash = base::hash_key({bytes.data(), bytes.size()}, hash).low;
}

void add_decision(std::uint64_t& hash, TimePoint now, const node::Decision& decision) {
  // This stops compiling when a Decision gets another field.
  const auto& [verdict, source, reason, exempt, repeated, called_off, has_place, is_held_up,
               remaining, retry_after, burst, rate, extra, own_burst, id, valid_until, refused_by,
               each, overdraft, window_left, empty_in, ban_left, waited, decided_by, wants_report,
               wants_first_byte, slots, free_slots] = decision;
  add_numbers(hash, now.time_since_epoch().count(), verdict, source, reason, exempt, repeated,
              called_off, has_place, remaining.micro(), retry_after.count(), burst.micro(),
              rate.nano_per_second(), own_burst.micro(), id.node, id.boot, id.sequence, id.secret,
              id.salt, id.user, valid_until.time_since_epoch().count(), refused_by, each.size(),
              overdraft.has_value(), overdraft.value_or(Tokens{}).micro(), window_left.count(),
              empty_in.count(), ban_left.count(), waited.count(), decided_by.value(), wants_report,
              wants_first_byte, slots, free_slots, is_held_up, extra.micro());
  for (const node::Decision& part : each) {
    add_decision(hash, now, part);
  }
}

}  // namespace

void World::add_to_hash(const node::Decision& decision) {
  add_decision(totals_.hash, now_, decision);
}

void World::add_to_hash(const node::SettleReply& reply) {
  const auto& [verdict, refunded, overdraft, hold] = reply;
  add_numbers(totals_.hash, now_.time_since_epoch().count(), verdict, refunded.micro(),
              overdraft.micro(), hold.count());
}

void World::add_to_hash(const node::Actions& actions) {
  for (const node::Send& send : actions.sends) {
    add_numbers(totals_.hash, now_.time_since_epoch().count(), send.to.value(),
                base::hash_key(wire::encode(send.message), 0).low);
  }
  for (const node::Answer& answer : actions.answers) {
    add_numbers(totals_.hash, answer.ticket);
    add_to_hash(answer.decision);
  }
  for (const node::SettleAnswer& answer : actions.settled) {
    add_numbers(totals_.hash, answer.ticket);
    add_to_hash(answer.reply);
  }
}

}  // namespace brigade::sim
