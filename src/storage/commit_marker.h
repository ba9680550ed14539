// The promise file: which format a data directory has, who uses it, and how many turns it was told
// are durable.
//
// A log whose acknowledged tail got lost looks exactly like a shorter log; only a second witness
// tells. So after each durable turn its number is written here too, without waiting for the disk: a
// store that holds fewer turns than promised has lost some. After a power failure the number may be
// an old one, which makes the witness weaker but never wrong.
//
//   file := magic format turn checksum
//   magic := "brigade\n", format := u32 le, turn := u64 le
//   format := kLayout + the cluster's version (node/types/versions.h)
//   checksum := u64 le, of all that precedes it
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "node/types/versions.h"

namespace brigade::storage {

// What a program must know to read a directory is what it must know to be a member: a change of any
// layout needs a new version of the cluster.
constexpr std::uint32_t kLayout = 4;
// Of a directory whose shards have not raised their version yet.
constexpr std::uint32_t kFirstFormat = kLayout + 1;
// Of release b7c2029. Such a directory is converted before it is opened (old_directory.h).
constexpr std::uint32_t kOldFormat = 1;
// What it is converted to. It never changes.
constexpr std::uint32_t kConvertedFormat = 12;

// Makes a file, or the names in a directory, durable.
base::Status sync_path(const std::string& path);

// Threads: single-threaded (owner: Disk). Holds an exclusive lock on the file while it lives.
class CommitMarker {
 public:
  enum class Old : bool { kRefused, kAccepted };  // what open() does about kOldFormat

  // Opens or creates the file in this directory and locks it. Errors: the directory cannot be
  // written, is in use, or needs a newer version than `known`; the file is damaged.
  static base::Result<CommitMarker> open(const std::string& directory, node::ClusterVersion known,
                                         Old old = Old::kRefused);
  // Looks without locking or creating anything.
  [[nodiscard]] static bool has_old_format(const std::string& directory);
  CommitMarker(CommitMarker&& other) noexcept;
  CommitMarker& operator=(CommitMarker&& other) noexcept;
  CommitMarker(const CommitMarker&) = delete;
  CommitMarker& operator=(const CommitMarker&) = delete;
  ~CommitMarker();

  // The file was empty or absent: no turn was ever promised, or the file was lost.
  [[nodiscard]] bool blank() const { return blank_; }
  [[nodiscard]] std::uint64_t turn() const { return turn_; }

  // Programs that do not know this version may not open the directory from now on.
  base::Status need(node::ClusterVersion version);
  [[nodiscard]] node::ClusterVersion version() const {
    return static_cast<node::ClusterVersion>(format_ - kLayout);
  }

  // It has kOldFormat. Then only turn() and replace_old() may be used.
  [[nodiscard]] bool is_old() const { return format_ == kOldFormat; }
  // Durably, in one write: the directory has kConvertedFormat, and its store that many turns.
  base::Status replace_old(std::uint64_t turn);

  // Makes this number durable.
  base::Status write_synced(std::uint64_t turn);
  // Writes this number, to be durable whenever the kernel sees fit.
  base::Status write(std::uint64_t turn);

 private:
  CommitMarker(int descriptor, std::string path)
      : descriptor_(descriptor), path_(std::move(path)) {}
  base::Status read(node::ClusterVersion known, Old old);

  int descriptor_;
  std::string path_;
  std::uint32_t format_ = kFirstFormat;
  bool blank_ = true;
  std::uint64_t turn_ = 0;
};

}  // namespace brigade::storage
