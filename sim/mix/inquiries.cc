#include "sim/mix/inquiries.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "node/types/key_space.h"

namespace brigade::sim::mix {
namespace {

// Not even an estimate is wrong by so much.
constexpr double kMoreThanStoriesSpend = 1e7;

std::optional<double> as_double(const std::optional<Tokens>& tokens) {
  return tokens ? std::optional(tokens->as_double()) : std::nullopt;
}

std::string name_of_threshold(int percent) {
  return percent == model::kCreditRunsOut ? "its credit" : std::to_string(percent) + " %";
}

// What a peek at one token would have been told.
model::Told told_by(const node::Explanation& explained) {
  model::Told told{.outcome = std::string(node::to_text(explained.refusing))};
  if (told.outcome.empty()) {
    told.outcome = explained.terms && explained.terms->policy.exempt ? "exempt" : "admitted";
  }
  if (explained.level && explained.level->remaining) {
    told.remaining = as_double(explained.level->remaining);
    told.burst = explained.terms->policy.burst.as_double();
  }
  told.shadow = explained.terms && explained.terms->policy.shadow && told.outcome != "admitted";
  if (explained.level && explained.level->window_left) {
    told.window_left = std::chrono::duration<double>(*explained.level->window_left).count();
  }
  told.ban_left = std::chrono::duration<double>(explained.ban_left.value_or(Duration{0})).count();
  return told;
}

}  // namespace

void Inquiries::explain(const Fields& step) {
  const auto limit = stage_.limits.find(step.text("limit"));
  if (limit == stage_.limits.end() || limit->first == kThrottle || stage_.conditions.restoring) {
    return;
  }
  const Bucket bucket{.limit = limit->first,
                      .key = limit->second.has("per") ? step.text("key") : ""};
  if (!stage_.keys.contains(bucket) || limit->second.has("per") == bucket.key.empty()) {
    return;
  }
  const model::RequestId request = next_request_++;
  stage_.keys.at(bucket).ask(request, {.peek = true});
  console_.call(
      step.number("node"),
      node::Explain{.limit = bucket.limit, .key = bucket.key, .wall_ms = console_.wall_ms()},
      [this, bucket, request](const node::AdminReply& reply) {
        model::Key& key = stage_.keys.at(bucket);
        const auto* explained = std::get_if<node::Explanation>(&reply);
        // It puts together what several nodes know, and those hear of a change one by one.
        const model::Outlook& outlook = key.outlook(request);
        if (explained == nullptr || stage_.conditions.restoring ||
            outlook.may_be(model::Outlook::kChange)) {
          key.give_up(request);
          return;
        }
        const model::Told told = told_by(*explained);
        const std::string subject = "explain " + bucket.limit + "/" + bucket.key + " said " +
                                    told.outcome + ", " +
                                    model::to_text(told.remaining.value_or(0));
        stage_.tell(subject);
        stage_.fail(subject, key.answer(request, told));
      });
}

void Inquiries::usage(const Fields& step) {
  const auto limit = stage_.limits.find(step.text("limit"));
  if (limit == stage_.limits.end() || limit->first == kThrottle) {
    return;
  }
  const auto listing =
      std::make_shared<Listing>(Listing{.limit = limit->first,
                                        .request = next_request_++,
                                        .machine = step.number("node"),
                                        .top = static_cast<std::size_t>(step.number("top")),
                                        .judged = !stage_.conditions.restoring});
  stage_.each_key(listing->limit, [&](const Bucket&, model::Key& key) {
    key.ask(listing->request, {.cost = 0, .peek = true});
  });
  read_page(listing, "");
}

void Inquiries::read_page(const std::shared_ptr<Listing>& listing, const std::string& cursor) {
  const node::ListUsage request{.limit = listing->limit,
                                .top = listing->top,
                                .cursor = cursor,
                                .wall_ms = console_.wall_ms()};
  console_.call(listing->machine, request, [this, listing](const node::AdminReply& reply) {
    const auto* page = std::get_if<node::UsageView>(&reply);
    if (page == nullptr || page->source != node::UsageView::Source::kWindows ||
        stage_.conditions.restoring) {
      listing->judged = false;
      judge(*listing);
      return;
    }
    listing->exact = listing->exact && page->exact;
    listing->is_whole =
        listing->is_whole && std::ranges::all_of(page->notes, [](const std::string& note) {
          return note.contains("calls");
        });
    for (const node::KeyUsage& row : page->keys) {
      listing->rows[row.hash.value_or(stage_.keys_of(listing->limit).hash(""))] = row;
    }
    if (page->next.empty()) {
      judge(*listing);
    } else {
      read_page(listing, page->next);
    }
  });
}

// A key's text is logged with its first spend of a window, unless that is a settlement or an
// advance.
std::string Inquiries::judge_text(const Listing& listing, const std::string& key,
                                  const node::KeyUsage& row) const {
  const model::Conditions& conditions = stage_.conditions;
  const bool is_due = listing.exact && row.used > Tokens{} && !stage_.has_refunded &&
                      !stage_.forgotten_keys.contains(key) && !stage_.estimates &&
                      !conditions.has_regions && !conditions.forgets_calls &&
                      !conditions.memory_cap && !stage_.limits.at(listing.limit).has("hide_keys");
  return row.key == key || (row.key.empty() && !is_due) ? "" : "its text is '" + row.key + "'";
}

void Inquiries::judge(const Listing& listing) {
  const node::KeySpace space = stage_.keys_of(listing.limit);
  const bool is_cut = listing.top > 0 && listing.rows.size() >= listing.top;
  stage_.each_key(listing.limit, [&](const Bucket& bucket, model::Key& key) {
    const auto found = listing.rows.find(space.hash(bucket.key));
    if (!listing.judged || (found == listing.rows.end() && (!listing.is_whole || is_cut))) {
      key.give_up(listing.request);
      return;
    }
    const node::KeyUsage row = found == listing.rows.end() ? node::KeyUsage{} : found->second;
    // A note without an error bound says that the figures are estimates, or lack a part.
    const auto error = [&](Tokens stated) {
      return listing.is_whole || (stated > Tokens{} && !stage_.estimates) ? stated.as_double()
                                                                          : kMoreThanStoriesSpend;
    };
    // Without its text, a key is listed with the terms by which it last spent.
    const bool by_last_table = row.key.empty() && !bucket.key.empty();
    const std::string subject = std::string(listing.exact ? "exact " : "") + "usage listed " +
                                bucket.limit + "/" + bucket.key;
    if (found != listing.rows.end()) {
      stage_.tell(subject + " with " + model::to_text(row.used.as_double()) + ", error " +
                  model::to_text(row.error.as_double()));
      stage_.fail(subject, judge_text(listing, bucket.key, row));
    }
    const auto billed = [&](Tokens used, Tokens stated, Tokens quota, const bucket::Drawn& drawn) {
      return model::BilledWindow{.used = used.as_double(),
                                 .error = error(stated),
                                 .stated_error = stated.as_double(),
                                 .quota = quota.as_double(),
                                 .credit = (drawn.window_credit + drawn.credit).as_double(),
                                 .overage = drawn.overage.as_double()};
    };
    const model::BilledWindow previous = billed(row.previous.value_or(Tokens{}), row.previous_error,
                                                row.previous_terms.quota, row.purse.previous);
    stage_.fail(
        subject,
        key.listed(listing.request,
                   {.exact = listing.exact,
                    .present = billed(row.used, row.error, row.terms.quota, row.purse.drawn),
                    .previous = row.previous ? std::optional(previous) : std::nullopt,
                    .quota = as_double(by_last_table ? std::nullopt : row.quota),
                    .remaining = as_double(by_last_table ? std::nullopt : row.remaining),
                    .credit = row.purse.room({}).as_double(),
                    .window_ends =
                        row.window ? std::optional(static_cast<double>(row.window->ends_ms) / 1000)
                                   : std::nullopt}));
  });
}

void Inquiries::notices(std::int64_t machine, bool is_last) {
  console_.call(machine, node::ListNotices{.cursor = notices_cursor_},
                [=, this](const node::AdminReply& reply) {
                  const auto* page = std::get_if<node::NoticeList>(&reply);
                  if (page != nullptr) {
                    stage_.fail("notices were read",
                                page->missed || page->restarted ? "the cursor was lost" : "");
                    std::ranges::for_each(page->notices,
                                          [&](const node::Notice& one) { hear(one); });
                    notices_cursor_ = page->next;
                  }
                  if (page != nullptr && page->more) {
                    notices(machine, is_last);
                  } else if (is_last && page != nullptr && page->silent.empty()) {
                    judge_notices();
                  }
                });
}

void Inquiries::hear(const node::Notice& notice) {
  auto& known = noticed_[{notice.id.key, notice.percent}];
  const NoticeId id{notice.span().ends_ms, notice.round};
  const std::string subject =
      notice.id.limit + "/" + notice.key + " had a notice of " + name_of_threshold(notice.percent);
  stage_.tell(subject);
  known[notice.number] = id;
  const bool may_repeat = stage_.repeats_windows || stage_.estimates;
  const auto count = [&](const auto& is_alike) {
    return may_repeat ? 1 : static_cast<std::size_t>(std::ranges::count_if(known, is_alike));
  };
  if (count([&](const auto& one) { return one.second == id; }) > 1) {
    stage_.fail(subject, "it has had one in this window");
  }
  const std::size_t alike = count([&](const auto& one) {
    return notice.percent == model::kCreditRunsOut || one.second.first == id.first;
  });
  stage_.each_key(notice.id.limit, [&](const Bucket& bucket, model::Key& key) {
    if (stage_.keys_of(bucket.limit).hash(bucket.key) == notice.id.key) {
      key.update();
      stage_.fail(subject, key.notices().judge_one(notice.percent, alike,
                                                   static_cast<double>(id.first) / 1000));
    }
  });
  // A refund may come before the counter is logged. Only a refusal gives lower ones early.
  if (notice.percent > 100 && !stage_.has_refunded &&
      notice.used.scaled(100, notice.percent) < notice.quota) {
    stage_.fail(subject, "it has used less");
  }
}

void Inquiries::judge_notices() {
  stage_.each_key("", [&](const Bucket& bucket, model::Key& key) {
    const auto judge = [&](int percent) {
      const std::size_t count =
          noticed_[{stage_.keys_of(bucket.limit).hash(bucket.key), percent}].size();
      stage_.fail(bucket.limit + "/" + bucket.key + " had " + std::to_string(count) +
                      " notices of " + name_of_threshold(percent),
                  key.notices().judge_all(percent, count));
    };
    std::ranges::for_each(model::kThresholds, judge);
    judge(model::kCreditRunsOut);
  });
}

void Inquiries::lists(const Fields& step) {
  const std::string limit = step.text("limit");
  notices(step.number("node"), false);
  const node::BansQuery bans{.most = node::BansQuery::kMost, .wall_ms = console_.wall_ms()};
  for (const node::AdminRequest& request : {node::AdminRequest(node::GetStatus{.keys = true}),
                                            node::AdminRequest(node::ListOverrides{}),
                                            node::AdminRequest(node::ListRefused{.limit = limit}),
                                            node::AdminRequest(node::ListBans{.query = bans})}) {
    console_.call(step.number("node"), request, [](const node::AdminReply&) {});
  }
}

}  // namespace brigade::sim::mix
