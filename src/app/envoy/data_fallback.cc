#include "app/envoy/data_fallback.h"

#include <filesystem>
#include <string>
#include <vector>

#include <sys/stat.h>
#include <unistd.h>

namespace brigade::app {
namespace {

// A directory that exists already may hold counts: it is not left for an empty one.
bool exists_or_can_be_made(const std::filesystem::path& data) {
  return ::access(data.c_str(), F_OK) == 0 ||
         ::access(data.parent_path().c_str(), W_OK | X_OK) == 0;
}

// Others write to the same places: a link or a directory of theirs is not used.
bool make_own_directory(const std::string& path) {
  ::mkdir(path.c_str(), S_IRWXU);
  struct stat found{};
  return ::lstat(path.c_str(), &found) == 0 && S_ISDIR(found.st_mode) &&
         found.st_uid == ::geteuid() && ::access(path.c_str(), W_OK) == 0;
}

}  // namespace

void fall_back_to_writable_data(const Environment& environment, NodeOptions& options) {
  if (options.guest || exists_or_can_be_made(options.data) || !options.envoy.opens()) {
    return;
  }
  // The same after a restart, and another one for each instance on this machine.
  const std::string& address = options.envoy.listen.front();
  const std::string name =
      "/brigade-data-" + std::to_string(::geteuid()) + "-" + address.substr(address.rfind(':') + 1);
  // Brigade's image has only /data; a pod with a read-only root still has /dev/shm.
  const std::vector<std::string> places{environment("TMPDIR"), "/data", "/tmp", "/dev/shm"};
  for (const std::string& place : places) {
    if (!place.empty() && make_own_directory(place + name)) {
      std::string warning = options.data;
      options.data = place + name;
      options.envoy.warnings.push_back(
          warning.append(" cannot be made: the counts are kept in ")
              .append(options.data)
              .append(", and are lost with it. Set --data to a volume"));
      return;
    }
  }
}

}  // namespace brigade::app
