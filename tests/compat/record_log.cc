// record-log FILE SEED VERSION ENTRIES [VERSION ENTRIES ...]
//
// Records a random log that passes through these cluster versions, for tests/compat/logs. It prints
// how often each alternative of Command changed a record, and how often rare branches were reached.
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "tests/compat/random_log.h"
#include "tests/compat/recorded_log.h"
#include "wire/store_codec.h"

namespace brigade::compat {
namespace {

void print_contents(const Log& log) {
  std::map<std::size_t, std::pair<int, int>> counts;
  for (const Entry& entry : log) {
    if (const auto command = wire::decode_command(entry.command)) {
      auto& [all, effective] = counts[command->index()];
      ++all;
      effective += entry.changes.size() > 1 ? 1 : 0;
    }
  }
  for (const auto& [type, count] : counts) {
    std::printf("command %zu: %d entries, of which %d change several records\n", type, count.first,
                count.second);
  }
  for (const auto& [name, hits] : base::coverage_marks()) {
    if (hits > 0) {
      std::printf("%s times: %s\n", std::to_string(hits).c_str(), std::string(name).c_str());
    }
  }
}

int record(const std::string& path, const std::vector<std::uint64_t>& numbers) {
  RandomLog random(numbers[0]);
  for (std::size_t i = 1; i < numbers.size(); i += 2) {
    if (numbers[i] < node::kOldestVersion || numbers[i] > node::kNewestVersion) {
      std::fprintf(stderr, "expected cluster versions from %d to %d\n", node::kOldestVersion,
                   node::kNewestVersion);
      return 2;
    }
    random.extend(static_cast<node::ClusterVersion>(numbers[i]), numbers[i + 1]);
  }
  print_contents(random.log());
  if (!write_log(random.log(), path)) {
    std::fprintf(stderr, "%s exists already, or cannot be written\n", path.c_str());
    return 2;
  }
  const std::string difference = first_difference(random.log(), {.restart_every = 50});
  if (!difference.empty()) {
    std::fprintf(stderr, "a replica that restarts differs: %s\n", difference.c_str());
  }
  return difference.empty() ? 0 : 1;
}

}  // namespace
}  // namespace brigade::compat

int main(int argc, char** argv) {
  std::vector<std::uint64_t> numbers;
  bool usable = argc >= 5 && argc % 2 == 1;
  for (int i = 2; i < argc; ++i) {
    char* end = nullptr;
    numbers.push_back(std::strtoull(argv[i], &end, 10));
    usable = usable && *end == '\0' && *argv[i] != '-' && numbers.back() > 0;
  }
  if (!usable) {
    std::fputs("usage: record-log FILE SEED VERSION ENTRIES [VERSION ENTRIES ...]\n", stderr);
    return 2;
  }
  return brigade::compat::record(argv[1], numbers);
}
