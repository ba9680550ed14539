// The steps of a story that only look: `explain`, `usage` and `lists`. The model judges their
// replies as it does a peek.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "sim/mix/console.h"

namespace brigade::sim::mix {

class Inquiries {
 public:
  // Both must outlive this.
  Inquiries(Stage& stage, Console& console) : stage_(stage), console_(console) {}

  void explain(const Fields& step);
  void usage(const Fields& step);
  // Status, overrides, refused keys and bans. Only their refusals are judged.
  void lists(const Fields& step);
  // Reads the feed to its end, from where it has last stopped. `is_last`: nothing else will happen.
  void notices(std::int64_t machine, bool is_last);

 private:
  struct Listing {
    std::string limit;
    model::RequestId request = 0;
    std::int64_t machine = 0;
    std::size_t top = 0;  // 0: all keys
    bool judged = true;
    bool exact = true;
    bool is_whole = true;  // its notes are only about calls, which each key's error covers
    std::map<base::KeyHash, node::KeyUsage> rows = {};
  };

  using NoticeId = std::pair<std::int64_t, int>;  // the end of its window, and its round

  void read_page(const std::shared_ptr<Listing>& listing, const std::string& cursor);
  void judge(const Listing& listing);
  [[nodiscard]] std::string judge_text(const Listing& listing, const std::string& key,
                                       const node::KeyUsage& row) const;
  void hear(const node::Notice& notice);
  void judge_notices();

  Stage& stage_;
  Console& console_;
  std::string notices_cursor_;
  // By key and threshold, and then by their numbers.
  std::map<std::pair<base::KeyHash, int>, std::map<std::uint64_t, NoticeId>> noticed_;
  model::RequestId next_request_ = model::RequestId{1} << 40U;  // beyond those of the clients
};

}  // namespace brigade::sim::mix
