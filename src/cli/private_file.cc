#include "cli/private_file.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <tuple>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace brigade::cli {
namespace {

constexpr const char* kOwnDescriptors = "/proc/self/fd/";

std::string folder_of(const std::string& path) {
  return std::filesystem::path(path).parent_path().string();
}

}  // namespace

PrivateFile::~PrivateFile() {
  if (fd_ >= 0) {
    ::close(fd_);
  }
  if (!temporary_.empty()) {
    ::unlink(temporary_.c_str());
  }
}

base::Error PrivateFile::failure() const {
  return {name_ + " cannot be written: " + std::generic_category().message(errno)};
}

base::Status PrivateFile::open(const std::string& path) {
  name_ = path == "-" ? "standard output" : path;
  struct stat facts{};
  if (path == "-") {
    fd_ = ::dup(STDOUT_FILENO);
  } else if (::stat(path.c_str(), &facts) == 0 && !S_ISREG(facts.st_mode)) {
    fd_ = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  } else {
    std::error_code error;
    target_ = std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
    if (error) {
      return base::Error{name_ + " cannot be written: " + error.message()};
    }
    // A file without a name leaves nothing behind when the process is killed.
    if (::access(kOwnDescriptors, X_OK) == 0) {
      fd_ = ::open(folder_of(target_).c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, S_IRUSR | S_IWUSR);
    }
    if (fd_ < 0) {
      std::string name = target_ + ".partial-XXXXXX";
      fd_ = ::mkstemp(name.data());
      temporary_ = fd_ >= 0 ? name : "";
    }
  }
  return fd_ >= 0 ? base::ok() : failure();
}

base::Status PrivateFile::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) {
      return failure();
    }
    bytes.remove_prefix(written < 0 ? 0 : static_cast<std::size_t>(written));
  }
  return base::ok();
}

base::Status PrivateFile::commit() {
  if (target_.empty()) {
    return base::ok();
  }
  if (::fsync(fd_) != 0) {
    return failure();
  }
  if (temporary_.empty()) {
    const std::string unnamed = kOwnDescriptors + std::to_string(fd_);
    temporary_ = target_ + ".partial-" + std::to_string(::getpid());
    ::unlink(temporary_.c_str());
    if (::linkat(AT_FDCWD, unnamed.c_str(), AT_FDCWD, temporary_.c_str(), AT_SYMLINK_FOLLOW) != 0) {
      return failure();
    }
  }
  if (::rename(temporary_.c_str(), target_.c_str()) != 0) {
    return failure();
  }
  temporary_.clear();
  // The new name is durable once the folder is. A folder that cannot be read cannot be synced.
  ::close(fd_);
  fd_ = ::open(folder_of(target_).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return fd_ < 0 || ::fsync(fd_) == 0 || errno == EINVAL ? base::ok() : failure();
}

base::Status append_to_private_file(const std::string& path, std::string_view bytes) {
  const int file =
      ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  const off_t size = file < 0 ? 0 : ::lseek(file, 0, SEEK_END);
  errno = file < 0 ? errno : ENOSPC;  // a short write sets none
  const bool is_written =
      file >= 0 &&
      ::write(file, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()) &&
      ::fsync(file) == 0;
  const base::Error error{path + " cannot be written: " + std::generic_category().message(errno)};
  if (file >= 0) {
    // A part of the bytes would spoil what is appended next.
    std::ignore = is_written ? 0 : ::ftruncate(file, size);
    ::close(file);
  }
  std::error_code unknown;
  const std::string absolute = std::filesystem::absolute(path, unknown);
  if (const int folder = ::open(folder_of(absolute).c_str(), O_RDONLY | O_CLOEXEC); folder >= 0) {
    ::fsync(folder);
    ::close(folder);
  }
  return is_written ? base::ok() : error;
}

}  // namespace brigade::cli
