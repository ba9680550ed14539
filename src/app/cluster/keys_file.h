// The keys of this node, from the file of --keys as it is now (watched_files.h), or from the
// variable BRIGADE_KEYS. Single-threaded.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <asio/io_context.hpp>

#include "app/watched_files.h"
#include "base/result.h"
#include "secure/key_ring.h"

namespace brigade::app {

class KeysFile {
 public:
  // `path` empty: BRIGADE_KEYS holds what would be in the file, if it is set. Requires: `io`
  // outlives this, and this outlives its handlers.
  KeysFile(asio::io_context& io, const std::string& path, bool of_guest = false);

  // At the start, where a bad file is an error. Without file and variable: no keys.
  base::Status open();
  // From now on `changed` hears of new keys.
  void watch(std::function<void(const secure::KeyRing&)> changed) { changed_ = std::move(changed); }
  void read_again();

  // Those in force.
  [[nodiscard]] const secure::KeyRing& keys() const { return keys_; }
  // The newest key of the file, if it is not in force yet. The watch takes it within seconds.
  [[nodiscard]] std::optional<secure::KeyId> coming_key() const;
  // Null: there is none.
  [[nodiscard]] const WatchedFiles* file() const { return file_ ? &*file_ : nullptr; }

 private:
  base::Status take(const std::string& text, const std::string& name);

  std::function<void(const secure::KeyRing&)> changed_;
  std::string path_;
  bool of_guest_;
  secure::KeyRing keys_;
  std::optional<WatchedFiles> file_;
};

}  // namespace brigade::app
