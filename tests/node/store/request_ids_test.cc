#include "node/store/request_ids.h"

#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::node::request_ids_test {

constexpr ShardTime kLate = RequestIds::kWindow;

// Odd numbers are clients' ids.
StrictIdRecord id_of(std::uint64_t number, std::int64_t applied) {
  return {.id = {.high = number, .low = number},
          .applied = ShardTime(applied),
          .remaining = Tokens::whole(static_cast<std::int64_t>(number))};
}

std::vector<StrictIdRecord> all(const RequestIds& ids) {
  std::vector<StrictIdRecord> records;
  ids.walk(KeyHash{}, [&](const StrictIdRecord& one) {
    records.push_back(one);
    return true;
  });
  return records;
}

TEST_CASE("an id is known until it is too old, and added once") {
  RequestIds ids;
  CHECK(ids.add(id_of(1, 10)));
  CHECK(ids.add(id_of(2, 10)));
  CHECK(ids.add(id_of(3, 20)));
  CHECK_FALSE(ids.add(id_of(2, 30)));
  CHECK(ids.find(id_of(2, 0).id) == id_of(2, 10));

  CHECK(ids.take_old(kLate + ShardTime(10)).empty());
  RequestIds slower = ids;
  for (const std::size_t taken : {1U, 1U, 1U, 0U}) {
    CHECK(slower.take_old(kLate + ShardTime(21), 1).size() == taken);
  }
  CHECK(ids.take_old(kLate + ShardTime(11)).size() == 2);
  CHECK_FALSE(ids.find(id_of(1, 0).id));
  CHECK(ids.find(id_of(3, 0).id));
  ids.check_invariants();
}

TEST_CASE("ids come back from records in any order and are listed in the same one") {
  RequestIds ids;
  for (const std::uint64_t number : {5U, 3U, 9U, 1U}) {
    REQUIRE(ids.add(id_of(number, 100 - static_cast<std::int64_t>(number))));
  }
  CHECK(all(ids) == std::vector{id_of(1, 99), id_of(3, 97), id_of(5, 95), id_of(9, 91)});
  CHECK(ids.take_old(kLate + ShardTime(96)) == std::vector{id_of(9, 91), id_of(5, 95)});
}

TEST_CASE("too many ids that nodes made do not push out those of clients") {
  RequestIds ids({.of_clients = 4, .of_nodes = 2});
  for (std::uint64_t number = 1; number <= 8; ++number) {
    REQUIRE(ids.add(id_of(number, static_cast<std::int64_t>(number))));
  }
  CHECK(ids.take_old(ShardTime(8)) == std::vector{id_of(2, 2), id_of(4, 4)});
  REQUIRE(ids.add(id_of(9, 9)));
  CHECK(ids.take_old(ShardTime(9)) == std::vector{id_of(1, 1)});
  CHECK(all(ids).size() == 6);
}

TEST_CASE("an id that is erased and used again is as young as its new record") {
  RequestIds ids({.of_clients = 2, .of_nodes = 2});
  const auto add = [&](std::uint64_t id, std::int64_t at) {
    CHECK(ids.add({.id = {id, 0}, .applied = ShardTime(at), .remaining = {}}));
  };
  add(1, 1);
  add(2, 2);
  ids.erase({1, 0});
  add(1, 3);
  CHECK(ids.take_old(ShardTime(4)).empty());
  add(3, 4);
  const auto old = ids.take_old(ShardTime(5));
  REQUIRE(old.size() == 1);
  CHECK(old.front().id == KeyHash{2, 0});
  ids.check_invariants();
}

TEST_CASE("an id takes 100 bytes at most") {
  RequestIds ids;
  base::Prng rng(1);
  for (std::int64_t i = 0; i < 100'000; ++i) {
    ids.add({.id = {rng.next(), rng.next()}, .applied = ShardTime(i), .remaining = {}});
    if (i > 10'000) {
      REQUIRE(ids.memory() <= ids.count() * 100);
    }
  }
}

}  // namespace brigade::node::request_ids_test
