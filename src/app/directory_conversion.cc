#include "app/directory_conversion.h"

#include <utility>
#include <vector>

#include <spdlog/spdlog.h>

#include "app/cluster/node_facts.h"
#include "legacy/converted_shard.h"
#include "storage/old_directory.h"

namespace brigade::app {
namespace {

// Zero if the node is in no cluster yet.
base::Result<std::uint32_t> stored_shard_count(const storage::StoredState& contents) {
  const auto facts = read_facts(contents);
  if (!facts) {
    return facts.error();
  }
  if (!facts->initial_cluster) {
    return std::uint32_t{0};
  }
  const auto settings = decode_settings(facts->initial_cluster->settings.view());
  if (!settings) {
    return settings.error();
  }
  return settings->shards;
}

// The node's own facts have the same form in both releases.
base::Result<std::vector<storage::CommitBatch>> converted_turns(storage::StoredState contents) {
  spdlog::info("converting the data directory of release b7c2029");
  const auto shards = stored_shard_count(contents);
  if (!shards) {
    return shards.error();
  }
  std::vector<storage::CommitBatch> turns(1);
  for (const auto& [name, value] : contents.identity) {
    turns.front().identity.push_back({.name = name, .value = value});
  }
  for (auto& [shard, group] : contents.groups) {
    const std::string name = "shard " + std::to_string(shard.value());
    if (shard.value() >= *shards) {
      return base::Error{"the cluster has no " + name};
    }
    auto batch = legacy::convert_shard(shard, *shards, std::exchange(group, {}));
    if (!batch) {
      return base::Error{name + ": " + batch.error().message};
    }
    turns.emplace_back().groups.push_back(std::move(batch).value());
  }
  return turns;
}

}  // namespace

base::Status convert_if_old(const std::string& directory) {
  const auto converted = storage::convert_old_directory(directory, converted_turns);
  if (!converted) {
    return converted.error();
  }
  if (*converted) {
    spdlog::info(
        "converted the data directory. The old files are in {}/{}; delete them once the cluster "
        "works",
        directory, storage::kOldFilesFolder);
  }
  return base::ok();
}

}  // namespace brigade::app
