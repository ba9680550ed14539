// A terminal whose screen is drawn again and again. As long as this lives it has a screen of its
// own, without a cursor, and keys come at once; afterwards it is as it was, also when the program
// is interrupted.
//
// Threads: single-threaded; one at a time, since it takes the process's signals.
#pragma once

#include <cstddef>
#include <string>

#include <termios.h>

#include "base/time.h"

namespace brigade::cli {

class Terminal {
 public:
  // Requires: is_there().
  Terminal();
  ~Terminal();
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  // Whether what is printed goes to a terminal that can do this.
  [[nodiscard]] static bool is_there();
  [[nodiscard]] static std::size_t columns();
  [[nodiscard]] static std::size_t rows();

  // Replaces what the screen shows by these lines; the last one is shorter than the screen is wide.
  static void draw(const std::string& lines);
  // The next key within this time, or 0: also when the screen has changed its size. Arrows are 'k'
  // and 'j', Page Up is 'b', Page Down is ' ', as pagers have them.
  [[nodiscard]] char key(base::Duration patience) const;
  // The program was told to end.
  [[nodiscard]] static bool interrupted();

 private:
  termios before_{};
  bool has_keys_ = false;  // set with before_, so behind it
};

}  // namespace brigade::cli
