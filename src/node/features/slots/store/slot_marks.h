// The logged high-water marks of slots: how many each holder may have of a limit or key
// (protocol 9.3).
//
// Threads: single-threaded (owner: TokenStore). Limits: leaders log marks for a bounded number of
// keys, and erase those that are out of use.
#pragma once

#include <map>
#include <utility>

#include "node/store/pending_writes.h"
#include "node/types/slots.h"

namespace brigade::node {

class SlotMarks {
 public:
  using ByHolder = std::map<std::pair<LedgerId, SlotHolder>, SlotMark>;

  [[nodiscard]] const ByHolder& all() const { return marks_; }

  void set(const SlotMark& mark) {
    if (mark.most > 0) {
      marks_.insert_or_assign({mark.ledger, mark.holder}, mark);
      writes_.touch(mark);
    } else if (marks_.erase({mark.ledger, mark.holder}) > 0) {
      writes_.drop(mark);
    }
  }
  // Returns false if the mark is there already.
  bool restore(const SlotMark& mark) {
    return marks_.emplace(std::pair(mark.ledger, mark.holder), mark).second;
  }
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  ByHolder marks_;
  PendingWrites writes_;
};

}  // namespace brigade::node
