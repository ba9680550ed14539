// For how long the machine's disks had work. The kernel also counts a task that only sleeps in
// io_uring as waiting for I/O, so its pressure figures are believed only up to that time.
#pragma once

#include <filesystem>

#include "host/proc_text.h"

namespace brigade::host {

class DiskMeter {
 public:
  // Of the busiest disk, in the `seconds` since the last call. All of them if no disk is listed.
  double busy_seconds(const std::filesystem::path& proc, double seconds);

 private:
  Disks last_;
};

}  // namespace brigade::host
