// Small files that belong together: read at the start, every kEvery, and when somebody asks for it.
// Other content is taken once it was the same twice, so that no file is read half written; content
// that cannot be used changes nothing but the log.
//
// Single-threaded (the io_context's).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "api/metrics/decision_metrics.h"
#include "base/result.h"

namespace brigade::app {

class WatchedFiles {
 public:
  struct File {
    std::string flag;  // that names it, such as --keys
    std::string path;
    bool secret = true;  // it is refused if everybody can read it
    // How complaints begin.
    [[nodiscard]] std::string name() const { return flag + " " + path; }
  };
  using Texts = std::vector<std::string>;
  // Puts the files' texts into force, or says what is wrong with them.
  using Take = std::function<base::Status(const Texts&)>;

  // Requires: `io` outlives this, and this outlives its handlers.
  WatchedFiles(asio::io_context& io, std::vector<File> files, Take take)
      : timer_(io), files_(std::move(files)), take_(std::move(take)) {}

  // Reads them for the first time, where whatever is wrong is an error, and begins to watch them.
  base::Status open();
  // Reads them at once, and takes them as they are.
  void read_again() { look(true); }

  // What is in the files now is not in force.
  [[nodiscard]] bool failed() const { return !complaint_.empty(); }
  // When the newest of those in force was written: seconds since 1970.
  [[nodiscard]] std::int64_t written_at() const { return written_at_; }

 private:
  struct Contents {
    Texts texts;
    std::int64_t written_at = 0;
  };

  base::Result<Contents> read();
  void watch();
  void look(bool at_once);
  void complain(const std::string& problem);

  asio::steady_timer timer_;
  std::vector<File> files_;
  Take take_;
  Texts in_force_;
  Texts seen_;  // others, seen once; none: those in force
  std::int64_t written_at_ = 0;
  std::string complaint_;  // about the files as they are now
};

// As metrics, each by what it holds: keys, users or tls. Null: this node has no such file.
std::vector<api::SampledFamily> sample(
    std::span<const std::pair<const char*, const WatchedFiles*>> files);

}  // namespace brigade::app
