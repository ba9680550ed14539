#include "node/allocator/planned_loads.h"

#include <cstdint>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::node::planned_loads_test {

constexpr Rate kSupply = Rate::per_second(1000);
using Numbers = std::vector<std::int64_t>;

struct Nodes {
  bucket::LimitSpec spec;
  std::vector<Reported> reports;

  // The loads of each node: without a class, of `low`, and of `middle`.
  explicit Nodes(const std::vector<Numbers>& loads) {
    spec.priorities = {{.name = "low", .reserved = 600}, {.name = "middle", .reserved = 300}};
    for (const Numbers& classes : loads) {
      Reported& one = reports.emplace_back();
      for (const std::int64_t load : classes) {
        one.predicted += one.classes.emplace_back(Rate::per_second(load));
      }
    }
  }
  std::vector<Reported*> all() {
    std::vector<Reported*> pointers;
    pointers.reserve(reports.size());
    for (Reported& one : reports) {
      pointers.push_back(&one);
    }
    return pointers;
  }
  bool cut() { return cut_lower_classes(all(), spec, kSupply); }
  [[nodiscard]] Numbers planned() const {
    Numbers numbers;
    numbers.reserve(reports.size());
    for (const Reported& one : reports) {
      numbers.push_back((one.predicted.nano_per_second() + 500'000'000) / 1'000'000'000);
    }
    return numbers;
  }
};

TEST_CASE("higher classes get their loads first, and the class that does not fit gets the rest") {
  Nodes nodes({{200, 0, 0}, {0, 2000, 300}, {0, 1000, 0}});
  CHECK(nodes.cut());
  CHECK(nodes.planned() == Numbers{220, 630, 150});
  Nodes crowded({{200, 0, 0}, {0, 3000, 0}, {0, 0, 2000}});
  CHECK(crowded.cut());
  CHECK(crowded.planned() == Numbers{220, 0, 780});
}

TEST_CASE("classes come before load, which decides within the class that does not fit") {
  Nodes nodes({{200, 2000, 0}, {0, 2000, 0}, {0, 2000, 0}});
  nodes.reports[0].pressed = nodes.reports[1].pressed = true;
  CHECK(cut_lower_classes(nodes.all(), nodes.spec, kSupply, Rate::per_second(100)));
  CHECK(nodes.planned() == Numbers{220, 100, 680});
}

TEST_CASE("within a class the limit's fairness divides") {
  Nodes nodes({{500, 0, 0}, {0, 3000, 0}, {0, 100, 0}});
  nodes.spec.fairness = bucket::Fairness::kMaxMin;
  CHECK(nodes.cut());
  CHECK(nodes.planned() == Numbers{550, 350, 100});
}

TEST_CASE("loads stay if they fit, are of one class, or a node does not tell its classes") {
  CHECK_FALSE(Nodes({{200, 0, 0}, {0, 700, 0}}).cut());
  CHECK_FALSE(Nodes({{0, 900, 0}, {0, 700, 0}}).cut());
  Nodes mixed({{200, 0, 0}, {3000}});
  CHECK_FALSE(mixed.cut());
  CHECK(mixed.planned() == Numbers{200, 3000});
}

TEST_CASE("a forecast gets only what no real load needs, and lowers none") {
  Nodes nodes({{500}, {0}, {100}});
  nodes.reports[1].forecast = Rate::per_second(900);
  nodes.reports[2].forecast = Rate{};
  add_forecasts(nodes.all(), kSupply);
  CHECK(nodes.planned() == Numbers{500, 260, 100});

  base::Prng rng(1);
  for (int round = 0; round < 1000; ++round) {
    Nodes random({{rng.between(0, 600)}, {rng.between(0, 600)}, {rng.between(0, 60)}});
    const std::vector<Reported> before = random.reports;
    for (Reported& one : random.reports) {
      one.forecast = Rate::nano_per_second(rng.between(0, Rate::kMaxNano) >> rng.below(40));
    }
    add_forecasts(random.all(), kSupply);
    Rate real;
    Rate planned;
    for (std::size_t i = 0; i < before.size(); ++i) {
      CHECK(random.reports[i].predicted >= before[i].predicted);
      real += before[i].predicted;
      planned += random.reports[i].predicted;
    }
    CHECK(planned <= std::max(real, kSupply));
  }
}

}  // namespace brigade::node::planned_loads_test
