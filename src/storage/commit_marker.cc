#include "storage/commit_marker.h"

#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/endian.h"
#include "base/key_hash.h"
#include "storage/error_hints.h"

namespace brigade::storage {
namespace {

constexpr std::string_view kMagic = "brigade\n";
constexpr std::size_t kBodyBytes = kMagic.size() + sizeof(std::uint32_t) + sizeof(std::uint64_t);
constexpr std::size_t kFileBytes = kBodyBytes + sizeof(std::uint64_t);

std::string encode(std::uint64_t turn, std::uint32_t format) {
  std::string out(kMagic);
  base::append_le(out, format);
  base::append_le(out, turn);
  const std::uint64_t checksum = base::hash_key(out, 0).low;
  base::append_le(out, checksum);
  return out;
}

}  // namespace

base::Status sync_path(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) {
    return error_with_hint(errno, path);
  }
  const int code = ::fsync(descriptor) == 0 ? 0 : errno;
  ::close(descriptor);
  if (code != 0) {
    return error_with_hint(code, path);
  }
  return base::ok();
}

bool CommitMarker::has_old_format(const std::string& directory) {
  const int descriptor =
      ::open((directory + "/promise").c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) {
    return false;
  }
  CommitMarker marker(descriptor, directory);
  return marker.read(node::kNewestVersion, Old::kAccepted).has_value() && marker.is_old();
}

base::Result<CommitMarker> CommitMarker::open(const std::string& directory,
                                              node::ClusterVersion known, Old old) {
  const std::string path = directory + "/promise";
  const int descriptor = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (descriptor < 0) {
    return error_with_hint(errno, errno == EISDIR ? path : directory);
  }
  CommitMarker marker(descriptor, path);
  if (::flock(descriptor, LOCK_EX | LOCK_NB) != 0) {
    return errno == EWOULDBLOCK ? in_use_error(directory) : error_with_hint(errno, path);
  }
  if (const base::Status status = marker.read(known, old); !status) {
    return status.error();
  }
  if (const base::Status status = sync_path(directory); !status) {
    return status.error();
  }
  return marker;
}

CommitMarker::CommitMarker(CommitMarker&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)),
      path_(std::move(other.path_)),
      format_(other.format_),
      blank_(other.blank_),
      turn_(other.turn_) {}

CommitMarker& CommitMarker::operator=(CommitMarker&& other) noexcept {
  std::swap(descriptor_, other.descriptor_);
  std::swap(path_, other.path_);
  std::swap(format_, other.format_);
  std::swap(blank_, other.blank_);
  std::swap(turn_, other.turn_);
  return *this;
}

CommitMarker::~CommitMarker() {
  if (descriptor_ >= 0) {
    ::close(descriptor_);
  }
}

base::Status CommitMarker::read(node::ClusterVersion known, Old old) {
  std::array<char, kFileBytes + 1> buffer{};
  const ssize_t size = ::pread(descriptor_, buffer.data(), buffer.size(), 0);
  if (size < 0) {
    return error_with_hint(errno, path_);
  }
  const std::string_view bytes(buffer.data(), static_cast<std::size_t>(size));
  if (bytes.empty()) {
    return base::ok();
  }
  if (!bytes.starts_with(kMagic) || bytes.size() < kMagic.size() + sizeof(kLayout)) {
    return damaged_error(path_, "not what a node writes there");
  }
  // Another format may have another checksum, so the format speaks first.
  const auto format = base::load_le<std::uint32_t>(bytes, kMagic.size());
  const bool accepted = format == kOldFormat && old == Old::kAccepted;
  if (!accepted && (format < kFirstFormat || format > kLayout + known)) {
    const std::string advice =
        format < kFirstFormat
            ? "start it with the version that wrote it"
            : "a newer version of brigade ran here, and there is no way back: start "
              "that one, or a later one";
    return base::Error{path_ + ": the directory has format " + std::to_string(format) +
                       ", this program reads format " + std::to_string(kFirstFormat) + " to " +
                       std::to_string(kLayout + known) + ": " + advice};
  }
  format_ = format;
  const auto turn = bytes.size() == kFileBytes
                        ? base::load_le<std::uint64_t>(bytes, kMagic.size() + sizeof(kLayout))
                        : 0;
  if (bytes != encode(turn, format_)) {
    return damaged_error(path_, "wrong checksum");
  }
  blank_ = false;
  turn_ = turn;
  return base::ok();
}

base::Status CommitMarker::write(std::uint64_t turn) {
  const std::string bytes = encode(turn, format_);
  const ssize_t size = ::pwrite(descriptor_, bytes.data(), bytes.size(), 0);
  if (size != static_cast<ssize_t>(bytes.size())) {
    const base::Error error = error_with_hint(size < 0 ? errno : ENOSPC, path_);
    if (blank_ && ::ftruncate(descriptor_, 0) != 0) {
      return error_with_hint(errno, path_);  // else the next start would find a damaged file
    }
    return error;
  }
  blank_ = false;
  turn_ = turn;
  return base::ok();
}

base::Status CommitMarker::need(node::ClusterVersion version) {
  if (kLayout + version <= format_) {
    return base::ok();
  }
  format_ = kLayout + version;
  return write_synced(turn_);
}

base::Status CommitMarker::replace_old(std::uint64_t turn) {
  turn_ = turn;
  return need(kConvertedFormat - kLayout);
}

base::Status CommitMarker::write_synced(std::uint64_t turn) {
  if (const base::Status status = write(turn); !status) {
    return status;
  }
  if (::fsync(descriptor_) != 0) {
    return error_with_hint(errno, path_);
  }
  return base::ok();
}

}  // namespace brigade::storage
