// Gets the decisions for the parts of one request, in this order:
//   1. hits that are known after the response are charged, and requests that have ended are
//      settled or reported, whatever the other parts say
//   2. the keys of limits that Envoy sent along are screened: one that is blocked, banned or exempt
//      under its rule is decided by that rule
//   3. the other limits that Envoy sent along, one by one
//   4. the limits of the rules, all or nothing, in groups of as many as the node takes at once;
//      a limit that is unknown or declared otherwise is left out
//   5. after a refusal or a failure, the parts that were not asked are looked at, so that the
//      answer is true of each, and so that a used-up limit wins over an error
//   6. with RateLimitOptions::counts_refused, a refused call takes what there is of its hits
//
// Threads: single-threaded (the loop's).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "api/decision_service.h"
#include "envoy/call_part.h"
#include "envoy/rate_limit_options.h"

namespace brigade::envoy {

class CallDecider final : private api::DecisionReceiver {
 public:
  // `done` is called when the decisions come after begin() has returned; it may destroy this.
  // Requires: `decisions` and `options` outlive this.
  CallDecider(api::DecisionService& decisions, const RateLimitOptions& options,
              std::vector<CallPart> parts, std::function<void()> done);
  ~CallDecider() override;
  CallDecider(const CallDecider&) = delete;
  CallDecider& operator=(const CallDecider&) = delete;

  // False: it waits for decisions.
  bool begin();
  // Stops waiting, and fills in what this node can tell by itself.
  void hurry();

  [[nodiscard]] std::span<const CallPart> parts() const { return parts_; }
  // Whether some part refuses the request.
  [[nodiscard]] bool refused() const { return refused_; }
  // Why a part got no decision; nullopt when none failed.
  [[nodiscard]] std::optional<node::Verdict> failure() const { return failure_; }

 private:
  enum class Stage : std::uint8_t { kCharges, kScreens, kSent, kRules, kLooks, kCounts, kDone };

  void decided(std::uint64_t token, const node::Decision& decision) override;
  void settled(std::uint64_t token, const node::SettleReply& reply) override;
  [[nodiscard]] bool asks_for_proxy() const override { return true; }

  // False: it waits.
  bool advance();
  // These ask for the next thing of their stage. False: there is none.
  bool ask_sent();
  bool ask_rules();
  void look_at_others();
  void count_refused();
  // Takes so many of the part's hits. With 0 it finds out how many are left.
  void count(std::size_t index, std::int64_t hits);
  void take_count(std::size_t index, bool was_look, const node::Decision& decision);
  void screen(std::size_t index);
  void screen_ceiling(std::size_t index);
  void take_screen(CallPart& part, const node::Decision& decision);
  void tell_end(std::size_t index);
  void ask(std::size_t index, bool peek);
  void take_or_wait(std::uint64_t token, const std::optional<node::Decision>& decision);
  void take(std::uint64_t token, const node::Decision& decision);
  void take_group(const node::Decision& decision);
  void keep(std::size_t index, const node::Decision& decision);
  void fail(node::Verdict verdict);
  [[nodiscard]] bool has_refusing_part() const;
  // Whether the request is refused when this part is.
  [[nodiscard]] bool holds_back(const CallPart& part) const;

  api::DecisionService& decisions_;
  const RateLimitOptions& options_;
  std::vector<CallPart> parts_;
  std::function<void()> done_;
  Stage stage_ = Stage::kCharges;
  std::size_t next_ = 0;            // the first part that this stage has not come to
  std::vector<std::size_t> group_;  // the parts that are asked for together
  std::size_t awaited_ = 0;         // decisions and settlements
  bool refused_ = false;
  bool returned_ = false;  // a part has gone back to its rule since `refused_` was set
  std::optional<node::Verdict> failure_;
};

}  // namespace brigade::envoy
