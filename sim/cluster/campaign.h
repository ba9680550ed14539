// Campaigns over many seeds: a cluster of five shares one limit under skewed overload, with or
// without faults, while W is checked after every event.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/cluster/world.h"

namespace brigade::sim {

struct SeedRun {
  std::uint64_t seed = 1;
  bool faults = false;
  bool members = false;  // two more join; one founder ends and is removed, another leaves
  bool reserve = false;  // clients reserve and settle, and ask for several limits at once
  bool slow = false;     // keys that are logged ahead, of a limit that changes
  bool changes = false;  // bursts go up and down, limits are deleted and declared anew
  bool keys = false;     // keys get terms of their own and lose them, buckets are reset
  bool classes = false;  // requests of three priority classes
  bool windows = false;  // quotas of calendar windows, under clocks that jump
  bool charges = false;  // costs that are known afterwards are taken below zero
  bool quotas = false;   // proxies admit by themselves what they are assigned
  bool prices = false;   // rates adapt, with factors at random
  bool stops = false;    // processes are told to stop, some at once, and started again
  bool backup = false;   // a backup is restored into a second cluster; only with `stops`
  bool guests = false;   // two of the five machines are guests; not with `members` or `backup`
  node::Bug bug = node::Bug::kNone;
  Duration lasts = base::seconds(30);
  Duration bms_term = base::seconds(4);                 // leadership moves on after this long
  double overload = 1.2;                                // offered / rate
  node::ClusterVersion version = node::kNewestVersion;  // with `windows`
};
struct Verdict {
  bool held = false;
  std::string broken;
  std::string stalled;  // what is not served long after the faults; empty when all is
  Totals totals;
};
Verdict try_cluster(const SeedRun& seed_run);

// A row of node/types/injected_bugs.h.
struct InjectedBug {
  node::Bug bug;
  std::string name;
  const char* flags;  // of the world that gives it its chance; null: only a directed test does
  const char* rule;
};
const std::vector<InjectedBug>& injected_bugs();
// The injected bug of this name; nullopt when there is none.
std::optional<node::Bug> bug_named(const std::string& name);
// The names of all of them, separated by commas.
std::string bug_names();

}  // namespace brigade::sim
