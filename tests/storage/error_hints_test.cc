#include "storage/error_hints.h"

#include <cerrno>

#include <doctest/doctest.h>

namespace brigade::error_hints_test {

using namespace brigade::storage;

TEST_SUITE("storage/advice") {
  TEST_CASE("what may pass by itself is told from what somebody must change") {
    for (const int code : {ENOSPC, EDQUOT, EIO}) {
      CHECK(may_pass(error_with_hint(code, "/data")));
    }
    CHECK(may_pass(in_use_error("/data")));
    for (const int code : {EACCES, EROFS, ENOTDIR, ENAMETOOLONG}) {
      CHECK_FALSE(may_pass(error_with_hint(code, "/data")));
    }
    CHECK_FALSE(may_pass(damaged_error("/data", "cut")));
  }
}

}  // namespace brigade::error_hints_test
