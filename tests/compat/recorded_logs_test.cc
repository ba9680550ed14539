// Replicas of old and new programs share a log, so a released cluster version applies its entries
// alike for ever. If a test here fails, make the change depend on a new cluster version. Never
// record a log again. Run these from the project's root.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "tests/compat/random_log.h"
#include "tests/compat/recorded_log.h"
#include "wire/peer_codec.h"

namespace brigade::compat {
namespace recorded_logs_test {

Log recorded(const std::string& name) {
  auto log = read_log("tests/compat/logs/" + name);
  REQUIRE_MESSAGE(log.has_value(), log.error().message);
  return std::move(log).value();
}

TEST_CASE("the logs of released cluster versions produce the same records and answers as then") {
  int logs = 0;
  for (const auto& file : std::filesystem::directory_iterator("tests/compat/logs")) {
    const std::string name = file.path().filename();
    CAPTURE(name);
    const Log log = recorded(name);
    CHECK(log.size() > 1000);
    CHECK(first_difference(log) == "");
    CHECK(first_difference(log, {.restart_every = 50}) == "");
    ++logs;
  }
  CHECK(logs >= 7);
}

TEST_CASE("a recorded log notices a change in how entries are applied") {
  using enum node::Bug;
  const auto notices = [](const std::string& name, const std::vector<node::Bug>& bugs) {
    const Log log = recorded(name);
    for (std::size_t i = 0; i < bugs.size(); ++i) {
      CHECK_MESSAGE(first_difference(log, {.bug = bugs[i]}) != "", name, ", bug ", i);
    }
  };
  notices("version-5.gz", {kGrowBeforeAck, kGrowFromTheTop, kKeyFromFull, kOldAckCounts,
                           kOwedForgotten, kPartsStillOut, kReclaimGivesTokens, kRestartFreesShare,
                           kSlowFromFull, kWindowAgain, kAdmittedInDebt});
  notices("version-9.gz",
          {kAllowanceSwept, kDefaultLevelLeft, kIdlePlanUnmixed, kKeyNotMoved, kLateRestoreStep,
           kLossUnannounced, kLostPlanUnmixed, kMatchedWithoutText, kMovedFromFull, kPlanFromFull,
           kSpreadRestoredFull, kZoneChangeRefills});
  notices("version-10.gz",
          {kCalendarChangeRefills, kConvertedFromFull, kCounterNotWithheld, kDefaultLevelSpread,
           kFullerRecordDropped, kKeyCalendarNotWithheld, kLowerLayersLost, kMixedRecordSwept,
           kMixedRecordUnlisted, kNoticeNotStored, kNoticeRepeated, kPlanRecordReplaced,
           kSameTermsDeclared, kTopUpRepeated});
  notices("version-11.gz",
          {kOpenUseHidden, kOpenUseNoticed, kOtherKeysRate, kRefundedByCall, kRefundedIdFree,
           kRemovedCreditBack, kReportCalledOff, kReportRepeated});
  notices("version-14.gz",
          {kWindowKeepsRefused, kWindowNotStored, kWindowSettled, kWindowUnchecked});
  // No other test catches these. tests/sim/test_stories.py looks for their qualified names.
  notices("version-5.gz", {node::Bug::kResetTwice});
  notices("version-9.gz", {node::Bug::kRemovedQuotaDrains, node::Bug::kUseUncorrected});
}

TEST_CASE("a recorded log notices another answer, and not another encoding of the same") {
  Log log = recorded("version-11.gz");
  CHECK(std::ranges::all_of(
      log, [](const Entry& one) { return one.command.empty() == one.answer.outcome.empty(); }));
  const auto take =
      std::ranges::find_if(log, [](const Entry& one) { return !one.answer.calls.empty(); });
  REQUIRE(take != log.end());
  log.erase(take + 1, log.end());
  Answer& answer = log.back().answer;
  auto message = std::get<node::PeerMessage>(wire::decode_frame(answer.outcome).value());
  const std::string packed = wire::encode(message, wire::Packing::kPacked);
  REQUIRE(std::exchange(answer.outcome, packed) != packed);
  CHECK(first_difference(log) == "");

  SUBCASE("in what a leader sends") {
    std::get<node::ProposeReply>(message).outcome.answers.at(0).remaining += base::Tokens::whole(1);
    answer.outcome = wire::encode(message);
  }
  SUBCASE("in the call that it names") {
    answer.calls.insert(0, "1");
  }
  const std::string difference = first_difference(log);
  CHECK(difference.starts_with("entry " + std::to_string(log.size()) + " "));
  CHECK(difference.ends_with("gets another answer"));
}

TEST_CASE("a replica that restarts applies a random log of the newest version like the others") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    RandomLog random(seed);
    random.extend(node::kNewestVersion, 1500);
    CHECK(first_difference(random.log(), {.restart_every = 50}) == "");
  }
}

}  // namespace recorded_logs_test
}  // namespace brigade::compat
