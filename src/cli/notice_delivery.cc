#include "cli/notice_delivery.h"

#include <algorithm>
#include <cstddef>
#include <thread>
#include <utility>

#include "cli/flags.h"
#include "cli/private_file.h"

namespace brigade::cli {
namespace {

using AnswerKind = WebhookAnswer::Kind;

constexpr int kPostTries = 6;
constexpr int kTriesOfADay = 1440;  // at the longest pause
constexpr base::Duration kFirstPause = base::milliseconds(250);
constexpr base::Duration kLongestPause = base::seconds(60);
constexpr std::size_t kHeldNoticesMax = 16'384;

base::Duration pause_after(int tries) {
  constexpr int kDoublingsMax = 10;
  return std::min(kFirstPause * (1 << std::min(tries - 1, kDoublingsMax)), kLongestPause);
}

std::string undelivered(const json& notice, const WebhookAnswer& answer) {
  const auto wait = std::chrono::ceil<std::chrono::seconds>(answer.retry_after).count();
  return "notice " + text_at(notice, "id") + " is not delivered: " + answer.why +
         (wait > 0 ? ", and asks to wait " + std::to_string(wait) + " s" : "");
}

}  // namespace

NoticeDelivery::NoticeDelivery(Webhook webhook, std::string rejected_file, bool follows,
                               Finished finished)
    : webhook_(std::move(webhook)),
      rejected_file_(std::move(rejected_file)),
      follows_(follows),
      finished_(std::move(finished)) {}

base::Result<WebhookAnswer> NoticeDelivery::post(const json& notice) {
  std::this_thread::sleep_until(not_before_);
  WebhookAnswer answer = webhook_.post(text_at(notice, "id"), notice.dump());
  if (answer.kind == AnswerKind::kAccepted) {
    ++accepted_;
    shared_tries_ = 0;
    return answer;
  }
  last_failure_ = undelivered(notice, answer);
  if (answer.kind == AnswerKind::kRejected) {
    return answer;  // its wait concerns only this notice
  }
  not_before_ = Clock::now() + answer.retry_after;
  if (!follows_ && answer.retry_after > kLongestPause) {
    return base::Error{last_failure_};
  }
  return answer;
}

base::Status NoticeDelivery::deliver(const json& notice) {
  while (held_.size() >= kHeldNoticesMax) {
    std::this_thread::sleep_for(kFirstPause);
    if (base::Status status = follows_ ? retry() : drain(); !status) {
      return status;
    }
  }
  for (int tries = 1;; ++tries) {
    const auto answer = post(notice);
    if (!answer || answer->kind == AnswerKind::kAccepted) {
      return answer ? finished_(notice, true) : answer.error();
    }
    // A 500 is mostly brief, so the first one is waited out, which keeps the order.
    const bool has_waited = tries >= kPostTries || shared_tries_ > 0;
    if (answer->kind == AnswerKind::kRejected ||
        (answer->kind == AnswerKind::kFailed && has_waited)) {
      tell(failed(last_failure_ + "; going on with the others"));
      held_.push_back({.notice = notice, .tries = tries, .accepted_before = accepted_, .due = {}});
      note_failure(held_.back(), *answer);
      if (shared_tries_ == 0) {
        shared_tries_ = tries;
        shared_due_ = Clock::now() + pause_after(tries);
      }
      return base::ok();
    }
    if (!follows_ && tries == kPostTries) {
      return base::Error{last_failure_};
    }
    tell(failed(last_failure_ + "; trying again"));
    std::this_thread::sleep_for(pause_after(tries));
  }
}

void NoticeDelivery::note_failure(Held& held, const WebhookAnswer& answer) const {
  held.due = Clock::now() + std::max(pause_after(held.tries), answer.retry_after);
  held.asks_long = answer.retry_after > kLongestPause;
  held.rejections = answer.kind == AnswerKind::kRejected ? held.rejections + 1 : 0;
  held.accepted_before = held.rejections == 1 ? accepted_ : held.accepted_before;
}

bool NoticeDelivery::has_tries_left(const Held& held) const {
  if (held.asks_long) {
    return false;
  }
  // The try after another notice was accepted is always made: the receiver may have been mended.
  return is_singled_out(held)
             ? !held.is_confirmed ||
                   (held.rejections > 0 ? held.rejections : held.tries) < kPostTries
             : shared_tries_ < kPostTries;
}

base::Status NoticeDelivery::retry() {
  auto held = held_.begin();
  for (std::size_t left = held_.size(); left > 0; --left) {
    const Clock::time_point due =
        is_singled_out(*held) ? held->due : std::max(held->due, shared_due_);
    if (Clock::now() < due || (!follows_ && !has_tries_left(*held))) {
      ++held;
      continue;
    }
    Held taken = std::move(*held);
    held = held_.erase(held);
    if (base::Status status = retry(std::move(taken)); !status) {
      return status;
    }
  }
  return base::ok();
}

base::Status NoticeDelivery::retry(Held held) {
  const auto answer = post(held.notice);
  if (!answer || answer->kind == AnswerKind::kAccepted) {
    return answer ? finished_(held.notice, true) : answer.error();
  }
  ++held.tries;
  note_failure(held, *answer);
  held.is_confirmed = is_singled_out(held);
  if (!held.is_confirmed) {
    shared_due_ = Clock::now() + pause_after(++shared_tries_);
  } else if (held.rejections >= kPostTries ||
             (answer->kind == AnswerKind::kFailed && held.tries >= kTriesOfADay)) {
    if (base::Status kept = append_to_private_file(rejected_file_, held.notice.dump() + '\n');
        !kept) {
      return kept;
    }
    tell(failed(last_failure_ + "; it is set aside in " + rejected_file_));
    return finished_(held.notice, false);
  }
  if (follows_ || has_tries_left(held)) {
    tell(failed(last_failure_ + "; trying again"));
  }
  held_.push_back(std::move(held));
  return base::ok();
}

base::Status NoticeDelivery::drain() {
  while (std::ranges::any_of(held_, [this](const Held& held) { return has_tries_left(held); })) {
    std::this_thread::sleep_for(kFirstPause);
    if (base::Status status = retry(); !status) {
      return status;
    }
  }
  if (held_.empty()) {
    return base::ok();
  }
  return base::Error{last_failure_ + "; the next run has " + std::to_string(held_.size()) +
                     (held_.size() == 1 ? " notice" : " notices") + " to try again"};
}

}  // namespace brigade::cli
