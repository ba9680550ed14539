#include "base/short_text.h"

#include <string>
#include <utility>

#include <doctest/doctest.h>

namespace brigade::base::short_text_test {

TEST_CASE("short texts of every size survive copies, moves and replacement") {
  constexpr std::size_t kLongest = 300;
  CHECK(ShortText().empty());
  ShortText kept;
  for (std::string text; text.size() < kLongest; text += static_cast<char>(text.size())) {
    ShortText original(text);
    kept = original;
    ShortText moved(std::move(original));
    CHECK(moved.view() == text);
    moved = ShortText("other");
    CHECK(moved.view() == "other");
    CHECK(kept.view() == text);
    CHECK(kept.empty() == text.empty());
  }
}

}  // namespace brigade::base::short_text_test
