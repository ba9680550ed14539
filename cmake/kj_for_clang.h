// Cap'n Proto 0.9 compares a C string with a StringPtr in its headers. Since C++20, kj hides that
// comparison, and both clang and GCC refuse what is hidden.
#pragma once

#include <kj/string.h>

namespace kj {
inline bool operator==(const char* a, const StringPtr& b) {
  return b == StringPtr(a);
}
}  // namespace kj
