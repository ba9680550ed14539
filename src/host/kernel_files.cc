#include "host/kernel_files.h"

#include <array>
#include <cstdio>
#include <memory>

#include "host/proc_text.h"

namespace brigade::host {

// The kernel's files have no size: read until the end or the bound.
std::optional<std::string> read_text(const std::filesystem::path& path) {
  constexpr std::size_t kMaxBytes = 1 << 20;
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                             &std::fclose);
  if (!file) {
    return std::nullopt;
  }
  std::string text;
  std::array<char, 4096> chunk{};
  while (text.size() < kMaxBytes) {
    const std::size_t got = std::fread(chunk.data(), 1, chunk.size(), file.get());
    text.append(chunk.data(), got);
    if (got < chunk.size()) {
      break;
    }
  }
  return text;
}

// In v1 only the totals count the groups below, as its usage does. And v1 does not say how much of
// its kernel memory is cache, so all of it counts.
std::uint64_t file_cache_bytes(const std::filesystem::path& group, bool v2) {
  const std::string stat = read_text(group / "memory.stat").value_or("");
  const auto names = v2 ? parse_field(stat, "slab_reclaimable")
                        : read_with(group / "memory.kmem.usage_in_bytes", parse_count);
  return names.value_or(0) +
         parse_field(stat, v2 ? "inactive_file" : "total_inactive_file").value_or(0) +
         parse_field(stat, v2 ? "active_file" : "total_active_file").value_or(0);
}

std::uint64_t machine_memory_bytes(const std::filesystem::path& proc) {
  return parse_field(read_text(proc / "meminfo").value_or(""), "MemTotal").value_or(0) * 1024;
}

}  // namespace brigade::host
