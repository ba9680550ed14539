#include "secure/secret_file.h"

#include <array>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text_encoding.h"

namespace brigade::secure {
namespace {

std::string reason_of(int error) {
  return std::generic_category().message(error);
}

class File {
 public:
  File(const std::string& path, int flags)
      : fd_(::open(path.c_str(), flags | O_CLOEXEC, S_IRUSR | S_IWUSR)) {}
  ~File() {
    if (fd_ >= 0) {
      ::close(fd_);
    }
  }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  [[nodiscard]] bool is_open() const { return fd_ >= 0; }
  [[nodiscard]] int fd() const { return fd_; }

  // False: errno says why.
  [[nodiscard]] bool read(std::string& text, std::size_t max_bytes) const {
    std::array<char, 4096> part{};
    ssize_t got = 0;
    while (text.size() <= max_bytes && (got = ::read(fd_, part.data(), part.size())) > 0) {
      text.append(part.data(), static_cast<std::size_t>(got));
    }
    return got >= 0;
  }
  [[nodiscard]] bool write(const std::string& text) const {
    return ::write(fd_, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
           ::fsync(fd_) == 0;
  }

 private:
  int fd_;
};

}  // namespace

base::Result<SecretText> read_secret_file(const std::string& path, const std::string& name,
                                          std::size_t max_bytes) {
  const File file(path, O_RDONLY);
  SecretText secret;
  struct stat facts{};
  if (!file.is_open() || ::fstat(file.fd(), &facts) != 0 || !file.read(secret.text, max_bytes)) {
    const int error = errno;
    const std::string who = error == EACCES
                                ? "; this process runs as user " + std::to_string(::geteuid()) +
                                      ": make its group the file's, and chmod 640"
                                : "";
    return base::Error{name + " cannot be read: " + reason_of(error) + who};
  }
  if (secret.text.size() > max_bytes) {
    return base::Error{name + " is too large: expected at most " +
                       (max_bytes >> 20U > 0 ? std::to_string(max_bytes >> 20U) + " MiB"
                                             : std::to_string(max_bytes >> 10U) + " KiB")};
  }
  if ((facts.st_mode & S_IWOTH) != 0) {
    return base::Error{name + " can be written by every user of this machine: chmod o-w"};
  }
  auto text = base::decode_text(secret.text, name);
  if (!text) {
    return text.error();
  }
  secret.text = std::move(*text);
  secret.written_at = facts.st_mtim.tv_sec;
  secret.others_read = (facts.st_mode & S_IROTH) != 0;
  return secret;
}

base::Status create_secret_file(const std::string& path, const std::string& text) {
  const File file(path, O_WRONLY | O_CREAT | O_EXCL);
  if (!file.is_open() || !file.write(text)) {
    return base::Error{path + " cannot be written: " + reason_of(errno)};
  }
  return base::ok();
}

base::Status replace_secret_file(const std::string& path, const std::string& text) {
  std::error_code error;
  const std::string real = std::filesystem::canonical(path, error).string();
  struct stat facts{};
  if (error || ::stat(real.c_str(), &facts) != 0) {
    return base::Error{path + " cannot be replaced: " + error.message()};
  }
  const std::string fresh = real + ".new";
  ::unlink(fresh.c_str());  // of somebody who was interrupted
  if (auto created = create_secret_file(fresh, text); !created) {
    return created;
  }
  // Owner and group first: changing them takes rights away.
  const bool same_owner = ::chown(fresh.c_str(), facts.st_uid, facts.st_gid) == 0;
  const mode_t mode = facts.st_mode & (same_owner ? 07777U : S_IRUSR | S_IWUSR);
  if (::chmod(fresh.c_str(), mode) != 0 || ::rename(fresh.c_str(), real.c_str()) != 0) {
    const int failed = errno;
    ::unlink(fresh.c_str());
    return base::Error{path + " cannot be replaced: " + reason_of(failed)};
  }
  return base::ok();
}

}  // namespace brigade::secure
