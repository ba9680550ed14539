// Slots that adapt, at a whole node.
#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "node/features/adaptive/owner/slot_controllers.h"
#include "node/types/key_space.h"
#include "tests/node/alone.h"

namespace brigade::node::adaptive_slots_test {

using bucket::Outcome;

bucket::LimitSpec adaptive(const char* name, bool per_key = false) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = per_key;
  spec.in_flight = 100;
  spec.adapt.min_slots = 2;
  return spec;
}

class Service : public Alone {
 public:
  explicit Service(const bucket::LimitSpec& spec, std::uint32_t shards = 1)
      : Alone(Bug::kNone, shards) {
    declare({spec, adaptive("other")});
  }

  // Acquires until the limit refuses, or `most` are taken.
  std::vector<ReservationId> fill(const char* key = "", std::size_t most = 1000) {
    std::vector<ReservationId> slots;
    while (slots.size() < most) {
      const Decision decision = acquire({.limit = "orders", .key = key});
      if (!decision.admitted()) {
        break;
      }
      slots.push_back(decision.reservation);
    }
    return slots;
  }
  void end(const std::vector<ReservationId>& slots, Outcome outcome) {
    for (const ReservationId& slot : slots) {
      node().settle_reservation({.id = slot, .outcome = outcome}, ++ticket_, now());
    }
    turn();
  }
  // Waves of up to 8 requests that take 100 ms.
  void serve(int waves, Outcome outcome, const char* key = "") {
    for (int wave = 0; wave < waves; ++wave) {
      const auto slots = fill(key, 8);
      pass(base::milliseconds(100));
      end(slots, outcome);
      pass(base::milliseconds(20));
    }
  }
  // How many requests the limit admits now.
  std::size_t room(const char* key = "") {
    const auto slots = fill(key);
    end(slots, Outcome::kIgnore);
    return slots.size();
  }
  AdaptStatus status() {
    return std::get<StatusView>(admin(GetStatus{.limit = "orders"})).limits.at(0).adapt.value();
  }
  AdminReply pin(std::int64_t slots, const char* limit = "orders") {
    return admin(PutOverride{{.limit = limit, .rule = {.pin = Tokens::whole(slots)}}});
  }
  std::size_t pins() { return std::get<std::vector<Override>>(admin(ListOverrides{})).size(); }

 private:
  Ticket ticket_ = Ticket{1} << 40U;
};

TEST_CASE("overload takes the slots to the floor, and a pause in the traffic forgets nothing") {
  Service service(adaptive("orders"));
  CHECK(service.status().lowest.limit == 16);
  CHECK(service.room() == 16);
  service.serve(10, Outcome::kOk);
  service.serve(30, Outcome::kOverload);
  service.pass(base::seconds(60));
  const AdaptStatus status = service.status();
  CHECK(status.lowest.reason == adapt::Reason::kOverload);
  CHECK(status.at_floor == 1);
  CHECK(service.room() == 2);
}

TEST_CASE("a service that has only ever failed keeps its cut, as an idle key and in the log") {
  Service keyed(adaptive("orders", true));
  for (int visit = 0; visit < 12; ++visit) {  // no visit is enough for a round
    keyed.serve(1, Outcome::kOverload, "sick");
    keyed.pass(base::seconds(20));
  }
  CHECK(keyed.room("sick") == 2);

  Service whole(adaptive("orders"));
  whole.serve(60, Outcome::kOverload);
  const auto& logged = whole.node().replicas().at(ShardId(0))->store().learned_limits();
  REQUIRE(logged.size() == 1);
  CHECK(logged.at("orders").learned.limit == 2);
}

TEST_CASE("a watched service that is short of CPU loses slots, and gets them back") {
  bucket::LimitSpec spec = adaptive("orders");
  spec.adapt.watch = "db";
  Service service(spec);
  // Every request succeeds at the same latency, so only the samples can lower the limit.
  const auto room_after = [&](int waves, double cpu) {
    for (int wave = 0; wave < waves; ++wave) {
      service.node().watched("db", {.problem = {}, .load = {.cpu = cpu}}, service.now());
      service.serve(1, Outcome::kOk);
    }
    return service.room();
  };
  CHECK(room_after(20, 0.2) >= 8);
  CHECK(room_after(60, 1) <= 3);
  CHECK(room_after(60, 0.2) >= 8);
}

TEST_CASE("each key has its own controller") {
  Service service(adaptive("orders", true), 2);
  service.serve(10, Outcome::kOk, "sick");
  service.serve(30, Outcome::kOverload, "sick");
  CHECK(service.room("well") == 16);
  const AdaptStatus status = service.status();
  CHECK(status.controllers == 2);
  CHECK(status.at_floor == 1);
  CHECK(status.lowest.limit == 2);
  service.pass(base::seconds(60));
  CHECK(service.room("sick") == 2);
}

TEST_CASE("a stalled service gets one more request, and no other until it answers") {
  Service service(adaptive("orders"));
  service.serve(10, Outcome::kOk);
  const auto stuck = service.fill();
  REQUIRE(stuck.size() < 50);
  service.pass(base::milliseconds(500));
  CHECK(service.fill().empty());
  service.pass(base::milliseconds(1500));
  CHECK(service.fill().size() == 1);
  for (std::size_t round = 0; round < 5; ++round) {
    service.pass(base::milliseconds(1500));
    CHECK(service.fill().empty());
  }
  service.end({stuck.back()}, Outcome::kOk);  // a late answer frees only its own slot
  CHECK(service.fill().size() <= 1);
}

TEST_CASE("the slots of a dead client stop counting when the service answers") {
  Service service(adaptive("orders"));
  service.serve(10, Outcome::kOk);
  const std::size_t lost = service.fill().size();
  service.pass(base::milliseconds(1500));
  service.serve(1, Outcome::kOk);
  CHECK(service.room() >= lost);
}

// 16 workers that take 100 ms, under more demand than any limit admits.
struct BusyService {
  static bucket::LimitSpec limit() {
    bucket::LimitSpec spec = adaptive("orders");
    spec.in_flight = 400;
    spec.hold = base::seconds(30);
    return spec;
  }
  // Returns the admissions a second. One request in `one_in` never ends, and needs no worker.
  double run(std::int64_t seconds, std::size_t one_in = SIZE_MAX) {
    const TimePoint began = service.now().slow;
    const std::size_t before = admitted;
    while (service.now().slow - began < base::seconds(seconds)) {
      std::vector<ReservationId> served;
      for (int crowd = 0; crowd < 20; ++crowd) {
        std::ranges::copy(service.fill(), std::back_inserter(served));
      }
      unended += std::erase_if(served, [&](const auto&) { return ++admitted % one_in == 0; });
      const auto queued = static_cast<std::int64_t>(std::max<std::size_t>(16, served.size()));
      service.pass(base::milliseconds(100 * queued / 16));
      service.end(served, Outcome::kOk);
    }
    return static_cast<double>(admitted - before) / adapt::to_seconds(service.now().slow - began);
  }

  Service service{limit()};
  std::size_t admitted = 0;
  std::size_t unended = 0;
};

TEST_CASE("a service that hangs on some requests gets fewer, and few of them pile up") {
  for (const std::size_t one_in : {2U, 5U, 20U, 50U}) {
    CAPTURE(one_in);
    BusyService busy;
    busy.run(10);
    const double before = busy.run(10);
    REQUIRE(before > 100);
    for (int second = 0; second < 25; second += 5) {
      const double during = busy.run(5, one_in);
      // A few hanging requests change nothing at first, and probes make the rate vary by 2 %.
      CHECK(during < (second < 10 ? 1.02 : 1) * before);
    }
    CHECK(busy.unended < BusyService::limit().in_flight / 3);
  }
}

TEST_CASE("slots that expire show a leak, and the limit makes room for it") {
  BusyService busy;
  const double before = busy.run(10);
  busy.run(90, 50);
  CHECK(busy.run(30, 50) > 0.9 * before);
}

TEST_CASE("a pin counts every open slot, however old") {
  Service service(adaptive("orders"));
  service.serve(10, Outcome::kOk);
  service.pin(5);
  REQUIRE(service.fill("", 4).size() == 4);
  service.pass(base::seconds(2));
  service.serve(1, Outcome::kOk);
  CHECK(service.fill().size() == 1);
  service.pass(base::seconds(2));
  CHECK(service.fill().empty());
}

TEST_CASE("a quick overload keeps its slot for one unloaded latency") {
  Service service(adaptive("orders"));
  service.serve(10, Outcome::kOk);
  service.pin(3);
  service.end(service.fill(), Outcome::kOverload);
  CHECK(service.room() == 0);
  service.pass(base::milliseconds(120));
  CHECK(service.room() == 3);
}

TEST_CASE("visitors who hang up early do not lower the limit") {
  Service service(adaptive("orders"));
  service.serve(10, Outcome::kOk);
  const std::size_t before = service.room();
  service.serve(30, Outcome::kLeft);
  CHECK(service.room() >= before);
  for (int wave = 0; wave < 20; ++wave) {
    const auto slots = service.fill("", 8);
    service.pass(base::milliseconds(600));
    service.end(slots, Outcome::kLeft);
  }
  CHECK(service.room() == 2);
}

TEST_CASE("a pin holds every key until it is cleared") {
  Service service(adaptive("orders", true), 4);
  REQUIRE(std::holds_alternative<Done>(service.pin(5)));
  CHECK(service.pins() == 1);
  service.serve(30, Outcome::kOverload, "a");
  for (const char* key : {"a", "b", "c", "d", "e", "f"}) {
    CHECK(service.room(key) == 5);
  }
  CHECK(service.status().lowest.reason == adapt::Reason::kOverride);
  REQUIRE(std::holds_alternative<Done>(service.admin(DeleteOverride{.limit = "orders"})));
  service.serve(30, Outcome::kOverload, "a");
  CHECK(service.room("a") == 2);
  CHECK(std::holds_alternative<Refusal>(service.admin(DeleteOverride{.limit = "orders"})));
}

TEST_CASE("a pin outlasts other changes, and ends when its limit stops adapting") {
  bucket::LimitSpec spec = adaptive("orders");
  Service service(spec);
  service.pin(40);
  spec.in_flight = 30;
  service.declare({spec});
  service.admin(DeleteLimit{.name = "other"});
  CHECK(service.pins() == 1);
  CHECK(service.room() == 30);
  spec.adapt = {};
  service.declare({spec});
  CHECK(service.pins() == 0);
}

TEST_CASE("a pin needs an adaptive limit and a value under its ceiling") {
  Service service(adaptive("orders"));
  service.declare({owned_limit("plain", 10)});
  for (const AdminReply& reply :
       {service.pin(101), service.pin(0), service.pin(1, "plain"), service.pin(1, "none")}) {
    CHECK(std::holds_alternative<Refusal>(reply));
  }
  CHECK(service.pins() == 0);
}

TEST_CASE("slots that are open when a limit begins to adapt count for it") {
  bucket::LimitSpec spec = adaptive("orders");
  spec.adapt = {};
  Service service(spec);
  const auto slots = service.fill("", 10);
  service.declare({adaptive("orders")});
  CHECK(service.room() == 6);
  service.end(slots, Outcome::kOk);
  CHECK(service.room() == 16);
}

TEST_CASE("what was learned is logged, and goes with its limit") {
  Service service(adaptive("orders"));
  const auto& logged = service.node().replicas().at(ShardId(0))->store().learned_limits();
  service.serve(60, Outcome::kOk);
  REQUIRE(logged.size() == 1);
  CHECK(logged.at("orders").learned.unloaded_latency == doctest::Approx(0.11).epsilon(0.05));
  service.admin(DeleteLimit{.name = "orders"});
  CHECK(logged.empty());
  service.declare({adaptive("orders")});
  CHECK(service.status().lowest.reason == adapt::Reason::kStart);
}

TEST_CASE("the controllers of idle keys are bounded") {
  TokenStore store(ShardId(0), 1);
  store.apply(1, Configure{.limits = {adaptive("orders", true)}});
  SlotControllers controllers(store);
  const KeySpace space("orders", {});
  adapt::State experienced;
  experienced.limit = 7;
  experienced.since_outcome = 0;
  experienced.baseline.latency = 0.1;
  const auto ledger = [&](std::size_t key) {
    return LedgerId{.limit = "orders", .key = space.hash(std::to_string(key))};
  };
  constexpr std::size_t kKeys = SlotControllers::kIdleKeysMax + 10;
  for (std::size_t key = 0; key < kKeys; ++key) {
    controllers.inherit({.ledger = ledger(key), .controller = experienced}, TimePoint());
    controllers.attach(ledger(key), TimePoint());
    controllers.detach(ledger(key));
  }
  CHECK(controllers.size() == SlotControllers::kIdleKeysMax);
  CHECK(controllers.attach(ledger(9), TimePoint())->allowed() == 16);
  CHECK(controllers.attach(ledger(10), TimePoint())->allowed() == 7);
}

}  // namespace brigade::node::adaptive_slots_test
