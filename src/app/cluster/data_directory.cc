#include "app/cluster/data_directory.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include <spdlog/spdlog.h>

#include "app/directory_conversion.h"
#include "host/entropy.h"
#include "storage/replica_batch.h"

namespace brigade::app {
namespace {

base::Status identify(DataDirectory& found, const NodeOptions& options) {
  storage::StoredState& contents = found.contents;
  auto facts = read_facts(contents);
  storage::CommitBatch turn;
  if (facts && facts->rejoins && facts->initial_cluster) {
    spdlog::info(
        "this node left its cluster when it was stopped, and joins it again under a new id");
    turn = forget_former_node(contents, host::draw_node_id(), facts->initial_cluster->cluster);
    facts = read_facts(contents);
  }
  if (!facts) {
    return base::Error{"--data " + options.data + ": " + facts.error().message};
  }
  found.facts = std::move(facts).value();
  auto slots = storage::replica_slots(contents);
  if (!slots) {
    return base::Error{"--data " + options.data +
                       ": a fact about its replicas is malformed: it is damaged, or of another "
                       "version of brigade"};
  }
  found.slots = *std::move(slots);
  if (found.facts.left) {
    return base::Error{"--data " + options.data +
                       ": its node left the cluster for good; start with an empty directory to "
                       "join anew"};
  }
  if (!found.facts.id) {
    found.facts.id = host::draw_node_id();
  }
  if (found.facts.initial_cluster && found.facts.initial_cluster->cluster_name != options.cluster) {
    return base::Error{"--data " + options.data + " belongs to the cluster \"" +
                       found.facts.initial_cluster->cluster_name + "\", not to --cluster " +
                       options.cluster + ": name that one, or another directory"};
  }
  const auto start = started(found.facts.id, ++found.facts.starts);
  turn.identity.insert(turn.identity.end(), start.begin(), start.end());
  return found.disk->commit(turn);
}

// A voter that turned into a guest would be missing in its shards (protocol 8.11).
base::Status check_guest_directory(const std::string& directory) {
  std::error_code ignored;
  if (!std::filesystem::exists(directory + "/store", ignored)) {
    return base::ok();
  }
  const auto disk = storage::Disk::open(directory, {.known = known_version()});
  if (!disk) {
    return disk.error();
  }
  const auto contents = (*disk)->load();
  if (!contents) {
    return contents.error();
  }
  const auto slots = storage::replica_slots(*contents);
  if (contents->groups.empty() && slots &&
      std::ranges::all_of(*slots, [](const auto& one) { return one.second.removed; })) {
    return base::ok();
  }
  return base::Error{"--data " + directory +
                     " has replicas of shards, and a guest stores none: start this node without "
                     "--guest, and run `brigade leave` for it first"};
}

}  // namespace

base::Result<DataDirectory> open_data_directory(const NodeOptions& options) {
  if (auto status =
          options.guest ? check_guest_directory(options.data) : convert_if_old(options.data);
      !status) {
    return status.error();
  }
  DataDirectory found;
  if (options.guest) {
    found.facts.id = host::draw_node_id();
    found.facts.starts = 1;
    return found;
  }
  auto disk = storage::Disk::open(options.data, {.known = known_version()});
  if (!disk) {
    return disk.error();
  }
  found.disk = std::move(disk).value();
  for (const std::string& file : found.disk->repaired()) {
    spdlog::warn("{}: cut off a write that was never finished; nothing acknowledged is lost", file);
  }
  auto contents = found.disk->load();
  if (!contents) {
    return contents.error();
  }
  found.contents = std::move(contents).value();
  if (auto status = identify(found, options); !status) {
    return status.error();
  }
  return found;
}

}  // namespace brigade::app
