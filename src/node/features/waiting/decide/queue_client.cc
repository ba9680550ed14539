#include "node/features/waiting/decide/queue_client.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// An update lists only changes, or is empty, so its work does not grow with the number of waiters.
constexpr base::Duration kUpdateEvery = base::milliseconds(200);
constexpr base::Duration kLeaderSought = base::milliseconds(20);
// By then a leader that has not heard this node has dropped all its places.
constexpr base::Duration kGoneKept = base::seconds(5);

bool is_gone(const QueuePlace& place) {
  return place.state == QueuePlace::State::kGone;
}

}  // namespace

void QueueClient::set(ShardId shard, QueuePlace place, base::TimePoint until) {
  Link& link = links_[shard];
  const PlaceId id = place.id;
  link.changed.insert(id);
  link.places.insert_or_assign(id, Held{.place = std::move(place), .until = until});
}

void QueueClient::tell_held(ShardId shard, std::uint64_t group, std::vector<HeldLine> lines) {
  links_[shard].held[group] =
      lines.empty() ? std::vector<HeldLine>{{.group = group}} : std::move(lines);
}

void QueueClient::heard(Link& link, std::uint64_t number) {
  const auto sent = link.unheard.extract(number);
  for (std::size_t i = 0; sent && i < sent.mapped().places.size(); ++i) {
    const auto held = link.places.find(sent.mapped().places[i]);
    if (held == link.places.end() || held->second.sent_in != number) {
      continue;
    }
    if (held->second.place.is_moving()) {
      link.moving.insert(held->first);
      held->second.era = link.era;
    } else if (is_gone(held->second.place)) {
      link.moving.erase(held->first);
      link.changed.erase(held->first);
      link.places.erase(held);
    } else {
      held->second.place.is_accepted = true;
      held->second.era = link.era;
    }
  }
}

void QueueClient::send_again(Link& link, base::TimePoint sent_before) {
  while (!link.unheard.empty() && link.unheard.begin()->second.at < sent_before) {
    const auto sent = link.unheard.extract(link.unheard.begin());
    for (const PlaceId& id : sent.mapped().places) {
      if (const auto held = link.places.find(id);
          held != link.places.end() && held->second.sent_in == sent.key()) {
        link.changed.insert(id);
      }
    }
  }
}

void QueueClient::on(NodeId from, const QueueNews& news, base::TimePoint now) {
  const auto found = links_.find(news.shard);
  if (found == links_.end()) {
    return;
  }
  Link& link = found->second;
  link.is_lost = news.elsewhere;
  link.heard_at = now;
  if (news.elsewhere) {
    node_.outbox.leaders().redirected(news.shard, from, news.leader);
    send_again(link, base::kNever);
    link.changed.merge(std::exchange(link.moving, {}));
    link.due = std::min(link.due, now + kLeaderSought);
    return;
  }
  if (std::exchange(link.era, news.era) != news.era) {
    for (auto& [id, held] : link.places) {
      if (std::exchange(held.era, 0) != 0) {
        COVERED("a place in a queue is sent to a leader that lacks it");
        link.changed.insert(id);
      }
    }
  }
  for (const std::uint64_t number : news.heard) {
    heard(link, number);
    // An earlier update is lost, or the leader will ignore it.
    for (auto one = link.unheard.begin(); one != link.unheard.lower_bound(number); ++one) {
      one->second.at = base::TimePoint::min();
    }
  }
  send_again(link, base::TimePoint{});
}

void QueueClient::new_leader(ShardId shard) {
  if (const auto link = links_.find(shard); link != links_.end()) {
    link->second.due = {};
  }
}

void QueueClient::send(ShardId shard, Link& link, base::Duration farthest, base::TimePoint now) {
  QueueUpdate update{
      .shard = shard, .process = node_.config.boot.low, .number = ++updates_, .farthest = farthest};
  Sent& sent = link.unheard[update.number] = {.at = now, .places = {}};
  while (!link.is_lost && !link.changed.empty() && sent.places.size() < QueueUpdate::kMost) {
    Held& held = link.places.at(link.changed.extract(link.changed.begin()).value());
    held.sent_in = update.number;
    held.place.wait = std::max(base::Duration::zero(), held.until - now);
    sent.places.push_back(held.place.id);
    update.places.push_back(held.place);
  }
  while (!link.is_lost && !link.held.empty() && update.held.size() < QueueUpdate::kMost) {
    const auto group = link.held.extract(link.held.begin());
    update.held.insert(update.held.end(), group.mapped().begin(), group.mapped().end());
  }
  node_.outbox.send_to_leader(shard, std::move(update));
}

void QueueClient::run(base::Duration farthest, base::TimePoint now) {
  for (auto& [shard, link] : links_) {
    if (now >= link.due) {
      const base::TimePoint overdue = now - kUpdateEvery - 2 * farthest;
      link.is_lost = link.is_lost || (link.heard_at < overdue && !link.unheard.empty() &&
                                      link.unheard.begin()->second.at < overdue);
      send_again(link, overdue);
      link.changed.merge(std::exchange(link.moving, {}));
      std::erase_if(link.changed, [&](const PlaceId& id) {
        const Held& held = link.places.at(id);
        return is_gone(held.place) && held.until + kGoneKept < now && link.places.erase(id) > 0;
      });
      link.due = now + kUpdateEvery;
      send(shard, link, farthest, now);
    }
    while (link.has_news()) {
      send(shard, link, farthest, now);
    }
  }
  std::erase_if(links_, [](const auto& one) { return one.second.places.empty(); });
}

base::TimePoint QueueClient::next_deadline() const {
  base::TimePoint next = base::kNever;
  for (const auto& [shard, link] : links_) {
    next = std::min(next, link.has_news() ? base::TimePoint{} : link.due);
  }
  return next;
}

}  // namespace brigade::node
