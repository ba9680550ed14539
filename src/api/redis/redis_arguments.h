// The words of Redis commands: names in any case, numbers, and the options of an acquire.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/types/decision.h"

namespace brigade::api {

// The longest time that a client's measurement is taken for.
inline constexpr base::Duration kMeasuredMax = base::seconds(std::int64_t{366} * 86'400);

// Whether `a` is `b` in any case. Requires: `b` is in capitals.
[[nodiscard]] inline bool same(std::string_view a, std::string_view b) {
  const auto alike = [](char x, char y) { return (x >= 'a' && x <= 'z' ? x - 'a' + 'A' : x) == y; };
  return a == b || (a.size() == b.size() && std::equal(a.begin(), a.end(), b.begin(), alike));
}
[[nodiscard]] bool to_integer(std::string_view text, std::int64_t& out);
// A whole number of `unit`, of any length and sign. It is clamped to kMeasuredMax.
[[nodiscard]] std::optional<base::Duration> to_measured(std::string_view text, base::Duration unit);
// "12" or "0.25"; at most six decimals, at least zero.
[[nodiscard]] bool to_tokens(std::string_view text, base::Tokens& out);

// What is wrong with a charge that is to wait or to be settled.
inline constexpr const char* kChargeAlone =
    "expected without a wait or a reservation: the cost is known, and taken at once";
// The options that the session carries out itself.
struct SessionOptions {
  bool with_reason = false;
  bool with_terms = false;
  base::Duration stay{0};      // after which it is withdrawn; 0: never
  std::uint32_t optional = 0;  // a bit for each limit that has OPTIONAL
  std::uint32_t secret = 0;    // a bit for each limit that has SECRET
  std::uint32_t part = 0;  // the bit of the limit that is being read; 0: the command has only one
};
// How BRIGADE.ACQUIRE, or BRIGADE.PEEK, is written.
[[nodiscard]] const char* acquire_form(bool peek);
// Reads what stands behind the limit's name; answers the first thing that is wrong. Requires:
// request.peek says which command it is. The views of the request are those of the words.
[[nodiscard]] std::optional<std::string> read_options(std::span<const std::string_view> words,
                                                      node::AcquireRequest& request,
                                                      SessionOptions& own);

// Reads what follows BRIGADE.ACQUIREALL; answers the first thing that is wrong.
[[nodiscard]] std::optional<std::string> read_several(std::span<const std::string_view> words,
                                                      std::vector<node::AcquireRequest>& requests,
                                                      SessionOptions& own);

// Reads what follows BRIGADE.SETTLE; answers the first thing that is wrong.
[[nodiscard]] std::optional<std::string> read_settlement(std::span<const std::string_view> words,
                                                         node::SettleRequest& request,
                                                         bool& is_secret);

// The words behind BRIGADE.USED, likewise.
std::optional<std::string> read_use_report(std::span<const std::string_view> words,
                                           node::SettleRequest& request, bool& is_secret);

}  // namespace brigade::api
