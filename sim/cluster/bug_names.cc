// The names by which `brigade-sim cluster --bug` knows the injected bugs, and their worlds.
#include <cctype>
#include <string_view>

#include "sim/cluster/campaign.h"

namespace brigade::sim {
namespace {

// The flags of `brigade-sim cluster` that give a bug its chance.
namespace bug_worlds {
constexpr const char* kDirected = nullptr;  // only a directed test does
constexpr const char* kPlain = "";
constexpr const char* kBackup = "--backup";
constexpr const char* kChanges = "--changes";
constexpr const char* kCharges = "--charges";
constexpr const char* kClasses = "--classes";
constexpr const char* kKeys = "--keys";
constexpr const char* kPrices = "--prices";
constexpr const char* kProxies = "--quotas";
constexpr const char* kReserve = "--reserve";
constexpr const char* kSlow = "--slow";
constexpr const char* kStops = "--stops";
constexpr const char* kWindows = "--windows";
constexpr const char* kMix = "--mix";
constexpr const char* kAllowance = "--mix --allowance";
constexpr const char* kBans = "--mix --bans";
constexpr const char* kPatterns = "--mix --patterns";
constexpr const char* kSlots = "--mix --slots";
constexpr const char* kSlotStops = "--mix --slots --stops";
constexpr const char* kCalendars = "--mix --with windows,billing_days,crashes,hot,one_key";
constexpr const char* kCalls =
    "--mix --with windows,calls,reserve,strict,ids,overage,notices,one_key";
constexpr const char* kCeilings = "--mix --with ceilings";
constexpr const char* kCheckpoints = "--mix --with windows,crashes,keys,hot";
constexpr const char* kConversions = "--mix --with windows,changes";
constexpr const char* kCounters = "--mix --with windows,crashes,hot,one_key";
constexpr const char* kCredit = "--mix --with windows,credit,hot,one_key";
constexpr const char* kCreditCalls = "--mix --with windows,credit,reserve,one_key";
constexpr const char* kFreeUse = "--mix --with windows,count_all,shadow,reserve,one_key";
constexpr const char* kJoint = "--mix --with several,joint,one_key";
constexpr const char* kLateCommands = "--mix --with weather,overrides,changes,layers,one_key";
constexpr const char* kLateRequests = "--mix --with weather,hot";
constexpr const char* kLayers = "--mix --with overrides,plans,layers,slots,in_memory";
constexpr const char* kMixedTables =
    "--mix --with in_memory,plans,keys,blocks,changes,crashes,one_key";
constexpr const char* kNextPlans = "--mix --with support,windows,plans,one_key";
constexpr const char* kNotices = "--mix --with windows,notices,stop_all,one_key";
constexpr const char* kPlans = "--mix --with daily,plans,keys,blocks,changes,deletes,overrides";
constexpr const char* kRecover = "--mix --with recover";
constexpr const char* kRegions = "--mix --with regions";
constexpr const char* kRenewals = "--mix --with slots,renewals,crashes,one_key";
constexpr const char* kResets = "--mix --with windows,reserve,resets,hot,one_key";
constexpr const char* kSlowDisk = "--mix --with slow_disk";
constexpr const char* kExcess = "--mix --with reserve,excess,one_key";
constexpr const char* kSliding = "--mix --with sliding,reserve,one_key";
constexpr const char* kSlidingPairs = "--mix --with sliding,several,one_key";
constexpr const char* kSlidingStops = "--mix --with sliding,stop_all,one_key";
constexpr const char* kStrictQuotas = "--mix --with windows,hot,strict,one_key";
constexpr const char* kWrongClock = "--mix --with windows,wrong_clock";
}  // namespace bug_worlds

std::string name_of_constant(std::string_view constant) {
  std::string name;
  for (const char letter : constant.substr(1)) {
    const auto lower = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    name += lower != letter && !name.empty() ? "-" : "";
    name += lower;
  }
  return name;
}

}  // namespace

const std::vector<InjectedBug>& injected_bugs() {
#define BRIGADE_BUG_ROW(constant, world, rule) \
  {node::Bug::constant, name_of_constant(#constant), bug_worlds::world, rule},
  static const std::vector<InjectedBug> kAll{BRIGADE_INJECTED_BUGS(BRIGADE_BUG_ROW)};
#undef BRIGADE_BUG_ROW
  return kAll;
}

std::optional<node::Bug> bug_named(const std::string& name) {
  for (const InjectedBug& one : injected_bugs()) {
    if (name == one.name) {
      return one.bug;
    }
  }
  return std::nullopt;
}

std::string bug_names() {
  std::string names;
  for (const InjectedBug& one : injected_bugs()) {
    names.append(names.empty() ? "" : ", ").append(one.name);
  }
  return names;
}

}  // namespace brigade::sim
