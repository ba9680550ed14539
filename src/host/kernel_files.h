// Reads the kernel's text files in /proc and /sys/fs/cgroup. proc_text.h has their parsers.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

namespace brigade::host {

// Returns at most the first MiB, or nothing if the file cannot be opened.
std::optional<std::string> read_text(const std::filesystem::path& path);

template <class Parser>
auto read_with(const std::filesystem::path& path, Parser parse)
    -> decltype(parse(std::string_view())) {
  const auto text = read_text(path);
  return text ? parse(*text) : std::nullopt;
}

// The memory that the kernel takes back before a cgroup runs out: its caches of files and of their
// names. Files in tmpfs are not part of it.
std::uint64_t file_cache_bytes(const std::filesystem::path& group, bool v2);

// 0 if it is unknown.
std::uint64_t machine_memory_bytes(const std::filesystem::path& proc);

}  // namespace brigade::host
