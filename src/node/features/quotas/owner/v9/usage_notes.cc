#include "node/features/quotas/owner/v9/usage_notes.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "node/owner/prepaid_buckets.h"

namespace brigade::node {
namespace {

constexpr base::Duration kReviewTextsEvery = base::seconds(1);

std::size_t bytes_of(const KeyText& one) {
  return sizeof(one) + one.id.limit.size() + one.text.size();
}

}  // namespace

void UsageNotes::keep(std::string_view table, const KeyHash& key, std::string_view text) {
  if (waiting_bytes_ < kWaitingBytesMax && !waiting_.contains(key)) {
    KeyText one{.id = {.limit = std::string(TableId(table).limit()), .key = key},
                .text = std::string(text)};
    waiting_bytes_ += bytes_of(one);
    waiting_.emplace(key, std::move(one));
  }
}

void UsageNotes::forget(const KeyHash& key) {
  if (const auto found = waiting_.find(key); found != waiting_.end()) {
    waiting_bytes_ -= bytes_of(found->second);
    waiting_.erase(found);
  }
}

std::string_view UsageNotes::text_of(const KeyHash& key) const {
  const auto found = waiting_.find(key);
  return found == waiting_.end() ? std::string_view() : found->second.text;
}

void UsageNotes::add_to(SpendAhead& command, const HeldRequests& waiting,
                        const PrepaidBuckets& owner, Instant now) {
  if (store_.buckets().usage().empty()) {
    waiting_.clear();
    waiting_bytes_ = 0;
    return;
  }
  for (const auto& [who, held] : waiting) {
    spends(held.request.ledger.limit, held.request.ledger.key, held.request.key_text);
  }
  add_corrections(command, owner, now);
  if (waiting_.empty()) {
    return;
  }
  add_texts(command);
  if (now.slow >= next_review_) {
    next_review_ = now.slow + kReviewTextsEvery;
    add_left_over(command, owner);
  }
}

// A text goes with its key's first spend, so that a crash cannot part them.
void UsageNotes::add_texts(SpendAhead& command) {
  entry_bytes_ = 0;
  const auto add = [&](const KeyHash& key) {
    const auto found = waiting_.find(key);
    if (found != waiting_.end() && entry_bytes_ < kTextBytesMax) {
      entry_bytes_ += bytes_of(found->second);
      command.texts.push_back(found->second);
    }
  };
  for (const AheadSpend& spend : command.spends) {
    if (spend.amount > Tokens{}) {
      add(spend.ledger.key);
    }
  }
  for (const LimitCredits& spent : command.spent) {
    for (const KeyCredit& one : spent.keys) {
      add(one.key);
    }
  }
  for (const WindowCorrections& window : command.corrections) {
    for (const UseCorrection& one : window.keys) {
      add(one.key);
    }
  }
}

// Logs the texts that found no room beside their spends, and forgets those whose spends never came.
void UsageNotes::add_left_over(SpendAhead& command, const PrepaidBuckets& owner) {
  std::set<KeyHash> in_entry;
  for (const KeyText& one : command.texts) {
    in_entry.insert(one.id.key);
  }
  std::vector<KeyHash> keys;
  keys.reserve(waiting_.size());
  for (const auto& [key, one] : waiting_) {
    if (!in_entry.contains(key)) {
      keys.push_back(key);
    }
  }
  std::ranges::sort(keys);  // the order of a hash table may differ between runs
  for (const KeyHash& key : keys) {
    const KeyText& one = waiting_.at(key);
    if (store_.buckets().usage().takes_text(one.id.limit, key)) {
      if (entry_bytes_ >= kTextBytesMax) {
        next_review_ = {};
        return;
      }
      entry_bytes_ += bytes_of(one);
      command.texts.push_back(one);
    } else if (!owner.allowances().lists(one.id.limit, key)) {
      forget(key);
    }
  }
}

// The log counts credit as use, and lacks the unlogged spends. Both vanish when a window begins.
void UsageNotes::add_corrections(SpendAhead& command, const PrepaidBuckets& owner,
                                 Instant now) const {
  std::map<std::string_view, std::vector<KeyHash>> ending;
  for (const AheadSpend& spend : command.spends) {
    const auto* usage =
        spend.window != 0 ? store_.buckets().usage().find(spend.ledger.limit) : nullptr;
    const auto* table =
        usage != nullptr ? store_.buckets().find(TableId(spend.ledger.limit, usage->head.per_key))
                         : nullptr;
    // The first window of a calendar refills nothing, so credit and unlogged spends stay.
    if (table != nullptr && table->window != 0) {
      ending.try_emplace(spend.ledger.limit);
    }
  }
  if (ending.empty()) {
    return;
  }
  owner.for_each_with_credit([&](const LedgerId& id) {
    if (const auto found = ending.find(id.limit); found != ending.end()) {
      found->second.push_back(id.key);
    }
  });
  std::map<KeyHash, Tokens> in_entry;
  for (const LimitCredits& spent : command.spent) {
    for (const KeyCredit& one : spent.keys) {
      in_entry[one.key] += one.amount;
    }
  }
  std::size_t room = kCorrectionsMax;
  for (auto& [table, keys] : ending) {
    if (const Allowance* allowance = owner.allowances().find(table)) {
      allowance->levels().for_each([&all = keys](const KeyHash& key) { all.push_back(key); });
    }
    std::ranges::sort(keys);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    WindowCorrections window{.table = std::string(table)};
    LedgerId id{.limit = window.table, .key = {}};
    for (auto key = keys.begin(); key != keys.end() && !window.incomplete; ++key) {
      id.key = *key;
      const auto logged = in_entry.find(*key);
      const Tokens amount =
          owner.unlogged(id, now) - (logged == in_entry.end() ? Tokens{} : logged->second);
      window.incomplete = amount != Tokens{} && room == 0;
      if (amount != Tokens{} && room > 0) {
        --room;
        window.keys.push_back({.key = *key, .amount = amount});
      }
    }
    if (!window.keys.empty() || window.incomplete) {
      command.corrections.push_back(std::move(window));
    }
  }
}

void UsageNotes::applied(const SpendAhead& command) {
  for (const KeyText& one : command.texts) {
    forget(one.id.key);
  }
}

}  // namespace brigade::node
