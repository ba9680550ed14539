// The steps of a story that only look: `explain`, `usage` and `lists`. The model judges their
// replies as it does a peek.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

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

 private:
  struct Listing {
    std::string limit;
    model::RequestId request = 0;
    std::int64_t machine = 0;
    bool judged = true;
    bool old_version = false;  // when it began
    bool exact = true;
    std::map<base::KeyHash, node::KeyUsage> rows = {};
  };

  void read_page(const std::shared_ptr<Listing>& listing, const std::string& cursor);
  void judge(const Listing& listing);

  Stage& stage_;
  Console& console_;
  model::RequestId next_request_ = model::RequestId{1} << 40U;  // beyond those of the clients
};

}  // namespace brigade::sim::mix
