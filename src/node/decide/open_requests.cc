#include "node/decide/open_requests.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "node/decide/open_request.h"

namespace brigade::node {
namespace {

// Larger records are not kept for reuse.
constexpr std::size_t kSpareParts = 4;
constexpr std::size_t kSpareTextBytes = 512;
constexpr std::size_t kSpareRecords = 512;

auto texts_of(auto& one) {
  return std::array{&one.limit, &one.key, &one.priority, &one.id, &one.slot_name, &one.call};
}

void copy_texts(OpenRequest& open) {
  open.texts.resize(open.text_bytes());
  char* next = open.texts.data();
  for (RequestPart& part : open.parts) {
    for (std::string_view* text : texts_of(part.request)) {
      *text = {next, text->copy(next, text->size())};
      next += text->size();
    }
  }
}

bool holds_tokens(const OpenRequest& open) {
  return std::ranges::any_of(open.parts,
                             [](const RequestPart& part) { return !part.take.hold.empty(); });
}

}  // namespace

std::size_t OpenRequest::text_bytes() const {
  std::size_t bytes = 0;
  for (const RequestPart& part : parts) {
    for (const std::string_view* text : texts_of(part.request)) {
      bytes += text->size();
    }
  }
  return bytes;
}

OpenRequests::OpenRequests() : draft_(std::make_unique<OpenRequest>()) {
  draft_->parts.reserve(1);
}

OpenRequests::~OpenRequests() = default;

OpenRequest& OpenRequests::draft(std::span<const AcquireRequest> parts, Ticket ticket) {
  OpenRequest& open = *draft_;
  BRIGADE_CHECK(!holds_tokens(open) && !open.waiter);
  open.ticket = ticket;
  open.form = OpenRequest::Form::kOne;
  open.stage = {};
  open.is_abandoned = open.is_sent_away = open.refusal_is_final = false;
  open.parts.clear();
  if (open.parts.capacity() > std::max(parts.size(), kSpareParts)) {
    open.parts.shrink_to_fit();
  }
  open.parts.reserve(parts.size());
  for (const AcquireRequest& part : parts) {
    open.parts.emplace_back(part);
  }
  return open;
}

void OpenRequests::keep_draft() {
  copy_texts(*draft_);
  const Ticket ticket = draft_->ticket;
  const std::size_t before = table_.size();
  if (spares_.empty()) {
    table_.emplace(ticket, std::exchange(draft_, std::make_unique<OpenRequest>()));
  } else {
    spares_.back().key() = ticket;
    spares_.back().mapped().swap(draft_);
    table_.insert(std::move(spares_.back()));
    spares_.pop_back();
  }
  BRIGADE_CHECK(table_.size() > before);
}

void OpenRequests::close(const OpenRequest& open) {
  BRIGADE_CHECK(!holds_tokens(open) && !open.waiter);
  auto entry = table_.extract(open.ticket);
  if (spares_.size() < kSpareRecords && open.parts.capacity() <= kSpareParts &&
      open.texts.capacity() <= kSpareTextBytes) {
    spares_.push_back(std::move(entry));
  }
}

OpenRequest* OpenRequests::find(Ticket ticket) const {
  const auto found = table_.find(ticket);
  return found == table_.end() ? nullptr : found->second.get();
}

// A request that waits holds nothing, and has a time for its next try. During a try, its messages
// and loans have the deadlines.
void OpenRequests::check_invariants() const {
  for (const auto& [ticket, open] : table_) {
    if (open->stage != Stage::kTake) {
      BRIGADE_CHECK(!holds_tokens(*open));
      BRIGADE_CHECK(!open->waiter || open->waiter->tries_at != base::kNever);
    }
  }
}

}  // namespace brigade::node
