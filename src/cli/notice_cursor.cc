#include "cli/notice_cursor.h"

#include <filesystem>
#include <fstream>
#include <utility>

#include "base/value_text.h"
#include "cli/private_file.h"

namespace brigade::cli {

base::Result<NoticeCursor> NoticeCursor::open(const std::string& file, const std::string& after) {
  NoticeCursor cursor;
  cursor.file_ = file;
  cursor.stored_ = after;
  if (std::error_code unknown; after.empty() && std::filesystem::exists(file, unknown)) {
    std::ifstream lines(file);
    std::string line;
    if (!std::getline(lines, line) && !lines.eof()) {
      return base::Error{"cannot read " + file};
    }
    cursor.stored_ = base::trim_blanks(line);
    // A last line without its end was cut by a crash, and may spell another notice's id.
    while (std::getline(lines, line) && !lines.eof()) {
      cursor.finished_.emplace(base::trim_blanks(line));
    }
  }
  // It must not turn out to be read-only after a notice is delivered.
  if (PrivateFile probe; !file.empty()) {
    if (const base::Status status = probe.open(file); !status) {
      return status.error();
    }
  }
  return cursor;
}

base::Status NoticeCursor::finish(const std::string& id) {
  finished_.insert(id);
  for (Page& page : pages_) {
    page.unfinished.erase(id);
  }
  std::error_code unknown;
  if (advance() || !has_written_ || !std::filesystem::is_regular_file(file_, unknown)) {
    return store();
  }
  // Not synced: a line that is lost only repeats a notice.
  std::ofstream lines(file_, std::ios::app);
  return lines << id << '\n' << std::flush ? base::ok() : store();
}

base::Status NoticeCursor::add_page(const std::vector<std::string>& ids, std::string next,
                                    bool is_last) {
  std::set<std::string> unfinished;
  for (const std::string& id : ids) {
    if (!is_finished(id)) {
      unfinished.insert(id);
    }
  }
  // A page that waits for nothing joins the one before it, so that polling adds none.
  if (pages_.empty() || !unfinished.empty()) {
    pages_.push_back({.ids = {}, .unfinished = std::move(unfinished), .next = {}});
  }
  pages_.back().ids.insert(pages_.back().ids.end(), ids.begin(), ids.end());
  pages_.back().next = std::move(next);
  bool has_changed = advance();
  if (is_last && pages_.empty() && !finished_.empty()) {
    finished_.clear();  // the cluster has dropped these
    has_changed = true;
  }
  return has_changed ? store() : base::ok();
}

bool NoticeCursor::advance() {
  const std::string before = stored_;
  for (; !pages_.empty() && pages_.front().unfinished.empty(); pages_.pop_front()) {
    for (const std::string& id : pages_.front().ids) {
      finished_.erase(id);
    }
    stored_ = pages_.front().next;
  }
  return stored_ != before;
}

base::Status NoticeCursor::store() {
  if (file_.empty()) {
    return base::ok();
  }
  std::string text = stored_ + '\n';
  for (const std::string& id : finished_) {
    text.append(id).append("\n");
  }
  PrivateFile file;
  base::Status status = file.open(file_);
  status = status ? file.write(text) : status;
  has_written_ = true;
  return status ? file.commit() : status;
}

}  // namespace brigade::cli
