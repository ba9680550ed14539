// How far a long command has come.
#pragma once

#include <chrono>
#include <cstdio>
#include <string>

#include <unistd.h>

namespace brigade::cli {

// Shows a line on standard error once a second. On a terminal each replaces the one before.
class ProgressLine {
 public:
  ProgressLine() = default;
  ~ProgressLine() {
    if (shown_ && terminal_) {
      std::fputs(kEraseLine, stderr);
    }
  }
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void show(const std::string& text) {
    if (const auto now = std::chrono::steady_clock::now(); now - last_ >= std::chrono::seconds(1)) {
      last_ = now;
      shown_ = true;
      std::fputs((terminal_ ? kEraseLine + text : text + '\n').c_str(), stderr);
    }
  }

 private:
  static constexpr const char* kEraseLine = "\r\033[K";
  bool terminal_ = ::isatty(STDERR_FILENO) != 0;
  bool shown_ = false;
  std::chrono::steady_clock::time_point last_ = std::chrono::steady_clock::now();
};

}  // namespace brigade::cli
