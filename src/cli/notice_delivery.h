// Decides when each notice is posted to a webhook, and when one is given up
// (docs/reference/webhooks.md).
//
// A failure that may concern one notice holds only that one back. It is set aside when the receiver
// goes on rejecting it after it has accepted another, so a wrong URL or token loses nothing.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <string>

#include "base/result.h"
#include "cli/json_read.h"
#include "cli/webhook.h"

namespace brigade::cli {

class NoticeDelivery {
 public:
  // Called once for each notice: it is accepted, or else it is safe in the file.
  using Finished = std::function<base::Status(const json& notice, bool accepted)>;

  // Without `follows`, a receiver that stays unavailable is an error.
  NoticeDelivery(Webhook webhook, std::string rejected_file, bool follows, Finished finished);

  // All of these tell of failures on standard error, and may sleep.

  // Returns when the notice is accepted or held back.
  base::Status deliver(const json& notice);
  // Posts the held notices whose pause is over.
  base::Status retry();
  // For the end of the command: uses up the tries of held notices. An error if any is left.
  base::Status drain();

 private:
  using Clock = std::chrono::steady_clock;
  struct Held {
    json notice;
    int tries = 0;
    std::uint64_t accepted_before = 0;  // accepted_ when it was held back, or first rejected
    Clock::time_point due;
    bool is_confirmed = false;  // it has failed again since it was singled out
    int rejections = 0;         // in a row
    bool asks_long = false;     // its Retry-After is too long for a command that does not follow
  };

  base::Result<WebhookAnswer> post(const json& notice);
  // Whether the receiver has accepted another notice since.
  [[nodiscard]] bool is_singled_out(const Held& held) const {
    return accepted_ > held.accepted_before;
  }
  [[nodiscard]] bool has_tries_left(const Held& held) const;
  base::Status retry(Held held);
  void note_failure(Held& held, const WebhookAnswer& answer) const;

  Webhook webhook_;
  std::string rejected_file_;
  bool follows_;
  Finished finished_;
  std::list<Held> held_;
  std::uint64_t accepted_ = 0;
  std::string last_failure_;
  Clock::time_point not_before_;  // by Retry-After
  // While the receiver accepts nothing, all held notices share one series of tries.
  int shared_tries_ = 0;
  Clock::time_point shared_due_;
};

}  // namespace brigade::cli
