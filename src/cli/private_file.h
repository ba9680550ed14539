// An output file that only its owner can read, and that appears whole or not at all.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace brigade::cli {

class PrivateFile {
 public:
  PrivateFile() = default;
  // Without commit(), the file is discarded.
  ~PrivateFile();
  PrivateFile(const PrivateFile&) = delete;
  PrivateFile& operator=(const PrivateFile&) = delete;

  // "-" is standard output. That, a pipe or a device is written directly.
  base::Status open(const std::string& path);
  base::Status write(std::string_view bytes);
  // Makes the file durable, and then replaces what had its name.
  base::Status commit();

 private:
  // Describes errno.
  [[nodiscard]] base::Error failure() const;

  std::string name_;       // for messages
  std::string target_;     // empty: written directly
  std::string temporary_;  // empty: the file has no name yet
  int fd_ = -1;
};

// Creates the file if necessary. The bytes are durable when this returns.
base::Status append_to_private_file(const std::string& path, std::string_view bytes);

}  // namespace brigade::cli
