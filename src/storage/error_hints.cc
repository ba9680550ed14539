#include "storage/error_hints.h"

#include <cerrno>
#include <string_view>
#include <system_error>

namespace brigade::storage {
namespace {

constexpr std::string_view kFull =
    " is full: free some space on it, then start the node again, unless a supervisor does";
constexpr std::string_view kInUse =
    " is in use by another process: stop the node that runs there, or give this one its own "
    "directory with --data";
constexpr std::string_view kFailed =
    ": the disk failed; check it and the system's log before the node is started again";

}  // namespace

base::Error disk_full_error(const std::string& path) {
  return {"the disk of " + path + std::string(kFull)};
}

base::Error in_use_error(const std::string& path) {
  return {path + std::string(kInUse)};
}

base::Error write_failed_error(const std::string& path, const std::string& what) {
  return {path + ": " + what + std::string(kFailed)};
}

// An error is its sentence, nothing else (base/result.h).
bool may_pass(const base::Error& error) {
  return error.message.ends_with(kFull) || error.message.ends_with(kInUse) ||
         error.message.ends_with(kFailed);
}

base::Error damaged_error(const std::string& path, const std::string& what) {
  return {
      path + " is damaged (" + what +
      "): acknowledged data may be missing. Keep the directory for diagnosis, start the node with "
      "an empty one, so that it joins as a new node, and forget the old one with `brigade remove`"};
}

base::Error error_with_hint(int code, const std::string& path) {
  switch (code) {
    case ENOSPC:
    case EDQUOT:
      return disk_full_error(path);
    case EIO:
      return write_failed_error(path, "input/output error");
    case EACCES:
    case EPERM:
      return {path +
              " cannot be written by this user: change its owner or mode, or give another "
              "directory with --data"};
    case EROFS:
      return {path +
              " is on a read-only file system: mount it writable, or give another directory "
              "with --data"};
    case ENOTDIR:
    case EEXIST:
      return {path +
              " is not a directory: remove the file in its place, or give another directory "
              "with --data"};
    default:
      return {path + ": " + std::generic_category().message(code) +
              ": give another directory with --data"};
  }
}

}  // namespace brigade::storage
