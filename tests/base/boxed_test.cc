#include "base/boxed.h"

#include <doctest/doctest.h>

namespace brigade::base::boxed_test {

TEST_CASE("copies of a boxed value share it until one is set") {
  Boxed<int> first;
  CHECK_FALSE(first);
  first.set(7);
  Boxed<int> second = first;
  CHECK(&*second == &*first);
  second.set(8);
  CHECK((*first == 7 && *second == 8 && first != second));
  second = first;
  first.set(0);
  CHECK((!first && first == Boxed<int>() && *second == 7));
}

}  // namespace brigade::base::boxed_test
