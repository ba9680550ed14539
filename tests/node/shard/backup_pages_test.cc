// When a shard's leader answers for a page of a backup (protocol 11.1).
#include <variant>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::backup_pages_test {
namespace {

struct Pages {
  int with_window = 0;
  int without = 0;
};

// Asks for the counters in every millisecond while a quota is declared on a slow disk.
Pages pages_during_change(Bug bug) {
  bucket::LimitSpec quota;
  quota.name = "api";
  quota.per_key = true;
  quota.window = bucket::Window::kDay;
  quota.set_quota(Tokens::whole(10));
  Alone leader(bug);
  leader.node().wall_clock(20'454 * bucket::kMsPerDay + 1000, leader.now());
  leader.slow_disk(base::milliseconds(20));
  leader.node().admin(PutLimits{.limits = {quota}}, 1, leader.now());
  for (Ticket ticket = 1; ticket <= 200; ++ticket) {
    const BackupRequest request{.ticket = ticket,
                                .from = {.part = BackupPosition::Part::kCounters}};
    leader.node().received(NodeId(7), request, leader.now());
    leader.run(1);
  }
  Pages pages;
  for (const Send& send : leader.take_sent()) {
    const auto* const reply = std::get_if<BackupReply>(&send.message);
    if (reply != nullptr && !reply->page.counters.empty()) {
      const bool has_window = reply->page.counters.front().table.own.present.number != 0;
      ++(has_window ? pages.with_window : pages.without);
    }
  }
  return pages;
}

}  // namespace

TEST_CASE("a backup waits for the first window of a new calendar") {
  const Pages pages = pages_during_change(Bug::kNone);
  CHECK(pages.with_window > 0);
  CHECK(pages.without == 0);
  CHECK(pages_during_change(Bug::kBackupBeforeWindow).without > 0);
}

}  // namespace brigade::node::backup_pages_test
