// How far a reader of notices has come, and the file that keeps it.
//
// A node gives a cursor only for a whole page, and notices may be delivered out of order. So the
// file has a cursor in its first line, before which all are finished. Each further line has the id
// of a notice after it that is finished too.
#pragma once

#include <deque>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace brigade::cli {

class NoticeCursor {
 public:
  // Either may be empty. `after` wins over what the file has.
  static base::Result<NoticeCursor> open(const std::string& file, const std::string& after);

  // Where the next page begins.
  [[nodiscard]] const std::string& next() const {
    return pages_.empty() ? stored_ : pages_.back().next;
  }
  [[nodiscard]] bool is_finished(const std::string& id) const { return finished_.contains(id); }

  base::Status finish(const std::string& id);
  // A page was read. The stored cursor passes it when these of its notices are finished.
  // `is_last`: it had all notices that there are.
  base::Status add_page(const std::vector<std::string>& ids, std::string next, bool is_last);

 private:
  struct Page {
    std::vector<std::string> ids;
    std::set<std::string> unfinished;
    std::string next;
  };

  NoticeCursor() = default;
  // Moves the stored cursor past the pages that are finished. Returns whether it has changed.
  bool advance();
  base::Status store();

  std::string file_;
  std::string stored_;
  std::set<std::string> finished_;
  std::deque<Page> pages_;
  bool has_written_ = false;  // the file agrees with this, so lines may be appended
};

}  // namespace brigade::cli
