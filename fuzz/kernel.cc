// The parsers of /proc and cgroup files. A watched process chooses its own name, so they must take
// any text.
#include "fuzz/bytes.h"
#include "host/proc_text.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = fuzz::text(data, size);
  const auto cores = host::parse_cpu_max(text);
  fuzz::require(!cores || *cores >= 0);
  const host::CgroupPaths paths = host::parse_cgroup_paths(text);
  fuzz::require(paths.unified.size() <= size && paths.memory.size() <= size);
  (void)host::parse_count(text);
  (void)host::parse_field(text, "MemTotal:");
  (void)host::parse_machine_ticks(text);
  (void)host::parse_core_ticks(text, text);
  (void)host::parse_anonymous_pages(text);
  (void)host::parse_net_dev(text);
  (void)host::parse_disks(text);
  (void)host::parse_zfs_spare_bytes(text);
  (void)host::parse_stall_total(text, "some");
  (void)host::parse_process_stat(text);
  (void)host::parse_run_delay(text);
  (void)host::parse_cpu_list(text);
  (void)host::parse_allowed_cpus(text);
  return 0;
}
