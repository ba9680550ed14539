// The users of --users, as its file has them now (watched_files.h). Single-threaded.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <asio/io_context.hpp>

#include "access/access_control.h"
#include "app/watched_files.h"
#include "base/result.h"

namespace brigade::app {

class WatchedUsers {
 public:
  // `changed` is called whenever other users came into force. Requires: `io` outlives this, and
  // this outlives its handlers.
  WatchedUsers(asio::io_context& io, std::string path, std::function<void()> changed);

  // Reads the file and begins to watch it.
  base::Status open() { return file_.open(); }
  void read_again() { file_.read_again(); }

  // Requires: open() succeeded.
  [[nodiscard]] const access::AccessControl& control() const { return *control_; }
  [[nodiscard]] const WatchedFiles& file() const { return file_; }
  // Of the names and tokens, whatever their order. Never 0.
  [[nodiscard]] std::uint32_t hash() const { return hash_; }

 private:
  base::Status take(const std::string& text);

  std::string path_;
  std::function<void()> changed_;
  std::optional<access::AccessControl> control_;
  std::uint32_t hash_ = 1;
  WatchedFiles file_;
};

}  // namespace brigade::app
