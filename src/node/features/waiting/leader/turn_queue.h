// The requests that wait for one bucket, or for its slots, in the order of their turns
// (protocol 15.1). The class with the smallest reserve comes first, then the tenant with the fewest
// slots, then the earliest arrival.
//
// Requests that name the same buckets are a group, and keep their order. So while an earlier one
// waits for another limit, those of its group that wait here are *stalled*: they hold up nobody
// else (protocol 15.6).
//
// Threads: single-threaded (owner: QueueServer). Operations are O(log n) for a request near either
// end of its class. Choosing a tenant takes one step for each that has slots, and a sum one for
// each stalled group.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/int128.h"
#include "node/types/queues.h"

namespace brigade::node {

class TurnQueue {
 public:
  enum class State : std::uint8_t { kElsewhere, kWaiting, kHasTurn };
  struct Entry {
    QueueArrival arrival;
    State state = State::kWaiting;
    std::string priority = {};
    bucket::Permille reserved = 0;
    std::uint64_t tenant = 0;
    std::uint64_t group = 0;
    Tokens cost = {};
    Tokens paced = {};               // as in QueuePlace
    base::TimePoint until = {};      // the end of its wait
    base::TimePoint turn_from = {};  // when it got its turn
    bool has_taken = false;          // at its turn, while its other limits decide
  };
  struct Sum {
    std::size_t count = 0;
    base::Wide micro = 0;
    base::Wide paced_micro = 0;  // of those without a turn

    [[nodiscard]] Tokens cost() const;
    Sum& operator+=(const Sum& other);
    Sum& operator-=(const Sum& other);
  };
  // How many slots the first request's tenant has. Nothing: it gets no slot now.
  using Standing = std::function<std::optional<std::uint32_t>(const Entry&)>;

  // Adds the entry, or replaces the one with its arrival.
  void put(const Entry& entry);
  void erase(QueueArrival arrival);
  void give_turn(QueueArrival arrival, base::TimePoint now);
  void note_taken(QueueArrival arrival);
  // The cost of the turns that have taken it already.
  [[nodiscard]] Tokens taken() const { return taken_.cost(); }
  // The same of the requests that have taken it at the turn of another limit.
  [[nodiscard]] Tokens taken_elsewhere() const { return taken_elsewhere_.cost(); }

  [[nodiscard]] const Entry* find(QueueArrival arrival) const;
  // The waiting request that gets the next turn, once its tokens are there. Null: none can. It is
  // never a stalled one.
  [[nodiscard]] const Entry* next(const Standing& standing) const;
  // The requests that come before this one, with or without a turn. With `tenants`, those of other
  // tenants count only if they have a turn.
  [[nodiscard]] Sum ahead_of(const Entry& entry, bool tenants) const;
  // Those of them that have a turn.
  [[nodiscard]] Sum turns_ahead_of(const Entry& entry, bool tenants) const;
  // The earlier requests of its group that wait for another limit.
  [[nodiscard]] Sum elsewhere_before(const Entry& entry) const;
  // The stalled requests of other groups that would otherwise come before it.
  [[nodiscard]] Sum stalled_before(const Entry& entry) const;
  // The first waiting request of each stalled group.
  [[nodiscard]] std::vector<const Entry*> stalled() const;
  // The request of this state whose wait ends first. All but kWaiting count as one state.
  [[nodiscard]] const Entry* first_to_end(State state) const;
  // The first request of each class, with or without a turn, and the whole class. Highest first.
  // Stalled requests are left out.
  void visit_classes(const std::function<bool(const Entry& first, const Sum& all,
                                              std::size_t without_turn)>& goes_on) const;

  [[nodiscard]] const std::map<QueueArrival, Entry>& entries() const { return entries_; }
  [[nodiscard]] const std::set<QueueArrival>& turns() const { return turns_; }
  [[nodiscard]] std::uint32_t turns_of(std::uint64_t tenant) const {
    return static_cast<std::uint32_t>(tenants_turns_.count(tenant));
  }
  // Without a turn, and not elsewhere.
  [[nodiscard]] std::size_t waiting() const { return ends_[0].size(); }

 private:
  // Costs in the order of arrival.
  class Line {
   public:
    void change(const Entry& entry, bool adds);
    [[nodiscard]] Sum before(QueueArrival arrival) const;
    [[nodiscard]] Sum all() const { return all_; }
    [[nodiscard]] bool empty() const { return costs_.empty(); }
    [[nodiscard]] QueueArrival first() const { return costs_.begin()->first; }

   private:
    std::map<QueueArrival, Sum> costs_;
    Sum all_;
  };
  struct Class {
    Line all;
    Line turns;
  };
  struct Group {
    Line waiting;
    Line elsewhere;
  };
  // Class, tenant and group. Requests for one limit have group 0, and are never elsewhere.
  using GroupId = std::tuple<bucket::Permille, std::uint64_t, std::uint64_t>;

  static GroupId group_of(const Entry& entry) {
    return {entry.reserved, entry.tenant, entry.group};
  }
  // Enters the entry in every index, or takes it out.
  void index(const Entry& entry, bool adds);
  void index_in_group(const Entry& entry, bool adds);

  std::map<QueueArrival, Entry> entries_;
  std::map<bucket::Permille, Class> classes_;
  std::map<GroupId, Group> groups_;
  std::set<GroupId> stalled_;
  std::set<std::pair<bucket::Permille, QueueArrival>> firsts_;  // that wait, of the other groups
  std::set<QueueArrival> turns_;
  Sum taken_;
  Sum taken_elsewhere_;
  std::multiset<std::uint64_t> tenants_turns_;
  std::array<std::set<std::pair<base::TimePoint, QueueArrival>>, 2>
      ends_;  // kWaiting, and all others
};

}  // namespace brigade::node
