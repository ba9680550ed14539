#include "api/socket/memory_budget.h"

#include <memory>
#include <optional>

#include <doctest/doctest.h>

namespace brigade::memory_budget_test {

using brigade::api::MemoryBudget;

TEST_CASE("over the budget only those who hold much have to go") {
  const auto budget = std::make_shared<MemoryBudget>(100'000);
  std::optional<MemoryBudget::Part> big(std::in_place, budget);
  MemoryBudget::Part small(budget);
  CHECK(big->hold(90'000));
  CHECK(small.hold(9'000));
  CHECK(small.hold(20'000));
  CHECK_FALSE(big->hold(90'001));
  CHECK(budget->held() == 110'001);
  big.reset();
  CHECK(budget->held() == 20'000);
  CHECK(small.hold(80'000));
}

}  // namespace brigade::memory_budget_test
