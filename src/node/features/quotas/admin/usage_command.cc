// The command that lists what the keys of a limit with windows have used (protocol 6.16).
//
// A round asks every shard for its next keys in the order of their hashes. A page is one round, up
// to the first key that some shard did not reach, so its cursor is one position for all shards and
// no node keeps state between pages. For the largest users the rounds go on to the end.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <iterator>
#include <map>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/hex.h"
#include "base/int128.h"
#include "node/admin/commands.h"
#include "node/owner/chunk_sizes.h"

namespace brigade::node {
namespace {

// A leader may be ahead by so much. Zone databases of different ages differ by hours.
constexpr std::int64_t kWindowLeadMs = std::int64_t{3} * 3600 * 1000;
constexpr std::size_t kKeysPerRound = 2048;  // of all shards: one node may lead them all
constexpr std::size_t kKeysPerShardMin = 16;
constexpr Duration kRoundTimeout = base::seconds(10);
constexpr Duration kAskForUseAgain = base::milliseconds(100);
constexpr int kUsageCursorDigits = 16;

struct UsageCursor {
  std::uint64_t restore = 0;  // another restore brings other hashes
  std::int64_t window = 0;    // its number
  KeyHash from;
};

std::string usage_cursor_text(const UsageCursor& cursor) {
  std::string text;
  for (const std::uint64_t number : {cursor.restore, static_cast<std::uint64_t>(cursor.window),
                                     cursor.from.high, cursor.from.low}) {
    text += base::hex(number, kUsageCursorDigits);
  }
  return text;
}

std::optional<UsageCursor> parse_usage_cursor(std::string_view text) {
  std::array<std::uint64_t, 4> numbers{};
  if (text.size() != numbers.size() * kUsageCursorDigits) {
    return std::nullopt;
  }
  for (std::uint64_t& number : numbers) {
    const std::string_view digits = text.substr(0, kUsageCursorDigits);
    if (std::from_chars(digits.begin(), digits.end(), number, 16).ptr != digits.end()) {
      return std::nullopt;
    }
    text.remove_prefix(kUsageCursorDigits);
  }
  const auto [restore, window, high, low] = numbers;
  return UsageCursor{.restore = restore,
                     .window = static_cast<std::int64_t>(window),
                     .from = {.high = high, .low = low}};
}

bool uses_more(const KeyUsage& a, const KeyUsage& b) {
  return std::tuple(b.used, b.previous, a.hash) < std::tuple(a.used, a.previous, b.hash);
}

double part_used(const KeyUsage& one) {
  return one.quota > Tokens{} ? one.used.as_double() / one.quota->as_double() : -1;
}

bool is_nearer_quota(const KeyUsage& a, const KeyUsage& b) {
  return part_used(a) != part_used(b) ? part_used(a) > part_used(b) : uses_more(a, b);
}

bool is_over(const KeyUsage& one, std::int64_t percent) {
  return one.quota > Tokens{} &&
         static_cast<base::Wide>(one.used.micro()) * 100 >=
             static_cast<base::Wide>(one.quota->micro()) * static_cast<base::Wide>(percent);
}

// What the shards say of one window.
struct WindowDoubts {
  bool known = false;
  bool lost = false;
  bool estimated = false;
  bool recovered = false;
  bool advanced = false;
  bool open = false;
  bool uncharged = false;
  Tokens deducted;
  int omitted = 0;

  void add(const CountedWindow& window) {
    known = true;
    add_doubts(window);
  }
  void add_key(Tokens in_advances, Tokens in_calls, Tokens only_billed) {
    advanced = advanced || in_advances > Tokens{};
    open = open || in_calls > Tokens{};
    uncharged = uncharged || only_billed > Tokens{};
  }
  void add_doubts(const CountedWindow& window) {
    lost = lost || window.losses > 0;
    omitted = std::max<int>(omitted, window.omitted);
    estimated = estimated || window.estimated;
    recovered = recovered || window.recovered;
    deducted = std::max(deducted, window.deducted);
  }
  void add_notes(const std::string& which, UsageView& view) const {
    view.exact =
        view.exact && !lost && omitted == 0 && !estimated && !recovered && !advanced && !open;
    if (open) {
      view.notes.push_back("In " + which +
                           " some calls are not settled: they are running, their end or answer "
                           "was lost, or their report may repeat a billed call, as after a "
                           "restore. Each key's error includes their estimates.");
    }
    if (uncharged) {
      view.notes.push_back("In " + which +
                           " calls used more than they had reserved. That is billed as use, but "
                           "took no quota, credit or overage: the limit has `overdraft: free`.");
    }
    if (advanced) {
      view.notes.push_back("In " + which +
                           " regions were given advances that they have not settled. A key's use "
                           "may be too low by its error, which includes them.");
    }
    if (lost) {
      view.notes.push_back("In " + which +
                           " a leader was lost while keys were in use. Their use may be too high "
                           "or too low by the error that each key shows. Keys that were first used "
                           "just before may be missing.");
    }
    if (omitted > 0) {
      view.notes.push_back("In " + which +
                           " a leader was lost while keys were in use. Their use may be too low by "
                           "the error that each key shows, and as much was taken from every quota. "
                           "Keys that were first used just before may be missing.");
    }
    if (deducted > Tokens{}) {
      view.notes.push_back("In " + which + " a crash took up to " +
                           std::to_string(-(-deducted).floor()) +
                           " from the quota of keys, also of idle ones. This is not counted as "
                           "use.");
    }
    if (estimated) {
      view.notes.push_back("Use in " + which +
                           " is partly estimated from what the buckets had spent: counting began, "
                           "or the limit's calendar changed, after the window had begun.");
    }
    if (recovered) {
      view.notes.push_back("In " + which +
                           " a shard was recovered from an old copy. Use after that copy is "
                           "missing.");
    }
  }
};

class WindowUsageCommand final : public AdminCommand {
 public:
  WindowUsageCommand(AdminContext& context, ListUsage request)
      : AdminCommand(context),
        request_(std::move(request)),
        ranks_before_(request_.over ? is_nearer_quota : uses_more) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    const bucket::LimitSpec* spec = context_.declared(request_.limit);
    if (spec == nullptr || !spec->has_windows()) {
      return Refusal::not_found("no limit with a window is named " + request_.limit);
    }
    calendar_ = spec->calendar();
    calendar_id_ = calendar_id(*spec);
    quota_ = spec->burst;
    view_ = {.limit = request_.limit, .per_key = spec->per_key};
    view_.window = calendar_.at(request_.wall_ms);
    if (!request_.key.empty()) {
      if (auto mistake = mistake_in_key(request_.limit, spec)) {
        return mistake;
      }
      only_ = KeySpace(request_.limit, context_.node.config.key_seed).hash(request_.key);
    }
    if (!request_.cursor.empty()) {
      cursor_ = parse_usage_cursor(request_.cursor);
      if (!cursor_) {
        return Refusal::bad_request("cursor: expected the `next` of the previous page");
      }
    }
    ask_all(cursor_ ? cursor_->from : KeyHash{}, now);
    return std::nullopt;
  }

  void on_usage_reply(const UsageReply& reply) override {
    const auto asked = waiting_.find(reply.shard);
    if (asked != waiting_.end() && asked->second.ticket == reply.ticket) {
      waiting_.erase(asked);
      replies_.push_back(reply);
      if (only_) {
        keep_only_key(replies_.back());
      }
      timer_.wake_at = waiting_.empty() ? TimePoint{} : timer_.wake_at;
    }
  }

  std::optional<AdminReply> result(Instant now) override {
    if (waiting_.empty()) {
      std::vector<UsageReply> replies = std::exchange(replies_, {});
      const std::int64_t asked_in = view_.window.number;
      if (auto refusal = check(replies)) {
        return *std::move(refusal);
      }
      if (view_.window.number != asked_in) {
        // A shard that answered before the window's end may have counted more since.
        ask_all(cursor_->from, now);
      } else if (request_.top == 0) {
        add_to_page(replies, now);
      } else {
        for (UsageReply& reply : replies) {
          add_largest(reply, now);
        }
      }
      if (waiting_.empty()) {
        return finished();
      }
    }
    if (const auto* spec = context_.declared(request_.limit);
        spec == nullptr || calendar_id(*spec) != calendar_id_) {
      return Refusal::conflict("the limit's calendar has changed meanwhile: list again");
    }
    if (timer_.expired(now)) {
      return Refusal::unavailable("shard " + std::to_string(waiting_.begin()->first.value()) +
                                  " has no leader that answers, or lacks a recent change of the "
                                  "limit; look at `brigade shards`");
    }
    for (const auto& [shard, request] : waiting_) {
      context_.node.outbox.send_to_leader(shard, request);
    }
    timer_.wake_at = now.slow + kAskForUseAgain;
    return std::nullopt;
  }

 private:
  // The leader lists the first key from that hash on, which may be another one.
  void keep_only_key(UsageReply& reply) const {
    reply.more = false;
    std::erase_if(reply.rows, [&](const UsageRow& row) { return row.use.key != *only_; });
    for (UsageRow& row : reply.rows) {
      row.use.text = request_.key;
    }
  }

  void ask(ShardId shard, const KeyHash& from, Instant now) {
    const std::size_t most = std::max(kKeysPerShardMin, kKeysPerRound / context_.shards());
    const bool full = request_.top != 0 && view_.keys.size() == request_.top && !request_.over;
    waiting_[shard] = {.shard = shard,
                       .ticket = context_.node.outbox.new_ticket(),
                       .limit = request_.limit,
                       .from = from,
                       .most = only_ ? 1 : static_cast<std::uint32_t>(most),
                       .at_least = full ? view_.keys.front().used : Tokens{},
                       .calendar = calendar_id_};
    timer_.start(kRoundTimeout, now);
  }

  void ask_all(const KeyHash& from, Instant now) {
    if (only_) {
      return ask(KeySpace(request_.limit).home(*only_, context_.shards()), *only_, now);
    }
    if (!view_.per_key) {
      return ask(context_.home_of(request_.limit), from, now);
    }
    for (std::uint32_t shard = 0; shard < context_.shards(); ++shard) {
      ask(ShardId(shard), from, now);
    }
  }

  // The first round sets the window: the log's, if a leader's clock is ahead of this node's.
  std::optional<Refusal> check(const std::vector<UsageReply>& replies) {
    UsageCursor found{.restore = 0, .window = view_.window.number, .from = {}};
    for (const UsageReply& reply : replies) {
      if (reply.restoring) {
        return Refusal::conflict(kUnfinishedRestore);
      }
      found.restore = std::max(found.restore, reply.restore);
      if (reply.present.number > found.window) {
        found.window = calendar_.numbered(reply.present.number).number;
      }
    }
    // Listed from that window, the shards that are on time would seem to have no use.
    if (found.window > calendar_.at(request_.wall_ms + kWindowLeadMs).number) {
      return Refusal::conflict(
          "a shard is in a window that has not begun yet, so the figures would be wrong: the "
          "cluster's time was ahead, or is behind now (see \"A wrong clock\" in "
          "docs/troubleshooting.md)");
    }
    cursor_ = cursor_.value_or(found);
    if (found.restore != cursor_->restore || found.window != cursor_->window) {
      return Refusal::conflict(
          "the window has ended, or a backup was restored, since the first page: list again");
    }
    view_.window = calendar_.numbered(found.window);
    previous_ms_ = view_.window.begins_ms - calendar_.at(view_.window.begins_ms - 1).begins_ms;
    return std::nullopt;
  }

  // Notes the shard's doubts, and returns its keys before `end` as seen from the view's window.
  std::vector<KeyUsage> keys_of(UsageReply& reply, const std::optional<KeyHash>& end) {
    // A shard is behind until its leader has logged the window, which it omits for a blocked limit.
    const bool behind = reply.present.number != 0 && reply.present.number < view_.window.number;
    const CountedWindow present = behind ? CountedWindow{} : reply.present;
    const CountedWindow& last = behind ? reply.present : reply.previous;
    const std::int64_t wanted = calendar_.numbered(view_.window.number - 1).number;
    const bool has_last = last.number == wanted;
    present_.add(present);
    // Before cluster version 10, a crash deducts an amount.
    const double lost = std::max(static_cast<double>(reply.lost) / bucket::CounterAge::kParts,
                                 present.deducted.as_double() / quota_.as_double());
    view_.withheld = std::clamp(behind ? 0 : lost, view_.withheld, 1.0);
    if (has_last) {
      previous_.add(last);
    } else if (last.number != 0 && last.number < wanted && !last.estimated) {
      previous_.add({});  // nothing was decided in it
    }
    std::vector<KeyUsage> keys;
    for (UsageRow& row : reply.rows) {
      if (behind && !row.own) {
        row.previous_terms = row.terms;
        row.use.before = std::exchange(row.use.used, Tokens{});
        row.remaining =
            row.renewed > Tokens{} ? row.renewed : std::min(row.quota, row.remaining + row.quota);
        row.purse = {.credit = row.purse.credit,
                     .previous = row.purse.drawn,
                     .previous_advanced = row.purse.advanced,
                     .calls = {.previous_open = row.purse.calls.open,
                               .previous_uncharged = row.purse.calls.uncharged}};
      }
      if (row.own ? row.own->previous_begins_ms == 0 : !has_last) {
        row.use.before = {};
        row.purse.previous = {};
        row.purse.previous_advanced = row.purse.calls.previous_open = {};
        row.purse.calls.previous_uncharged = {};
      }
      row.purse.ended = {};
      const bool has_use = row.use.used + row.use.before > Tokens{} || row.purse != bucket::Purse();
      if (!view_.per_key || (has_use && (!end || row.use.key < *end) && is_visible(row.use))) {
        const bucket::OpenUse& calls = row.purse.calls;
        present_.add_key(row.purse.advanced, calls.open, calls.uncharged);
        previous_.add_key(row.purse.previous_advanced, calls.previous_open,
                          calls.previous_uncharged);
        keys.push_back(row.own
                           ? own_usage_of(std::move(row))
                           : usage_of(std::move(row), present, has_last ? last : CountedWindow()));
      }
    }
    std::erase_if(
        keys, [&](const KeyUsage& one) { return request_.over && !is_over(one, *request_.over); });
    return keys;
  }

  // Nobody can tell whose key a bare hash is.
  [[nodiscard]] bool is_visible(const KeyUse& use) const {
    return !request_.matches || (!use.text.empty() && request_.matches(use.text));
  }

  KeyUsage own_usage_of(UsageRow row) {
    const OwnWindows own = *row.own;
    present_.add(own.present);
    previous_.add_doubts(own.previous);
    view_.withheld =
        std::clamp(static_cast<double>(own.lost) / bucket::CounterAge::kParts, view_.withheld, 1.0);
    return usage_of(std::move(row), own.present, own.previous);
  }

  [[nodiscard]] KeyUsage usage_of(UsageRow row, const CountedWindow& present,
                                  const CountedWindow& last) const {
    // A key that is blocked now had some other quota when it was used.
    const Tokens quota = std::max({row.exempt ? quota_ : row.quota, row.use.used, row.use.before});
    const auto error = [&](const CountedWindow& window) {
      const base::Wide sum =
          static_cast<base::Wide>(largest_loss(quota).micro()) * window.losses +
          static_cast<base::Wide>(bucket::parts_of(quota, 1).micro()) * window.omitted;
      return Tokens::micro(static_cast<std::int64_t>(std::min<base::Wide>(sum, Tokens::kMaxMicro)));
    };
    const bool cut =
        row.use.text.size() == bucket::kKeyMax &&
        KeySpace(request_.limit, context_.node.config.key_seed).hash(row.use.text) != row.use.key;
    KeyUsage one{.key = std::move(row.use.text),
                 .hash = view_.per_key ? std::optional(row.use.key) : std::nullopt,
                 .used = row.use.used,
                 .error = error(present) + row.purse.advanced + row.purse.calls.open,
                 .cut = cut,
                 .previous = row.use.before,
                 .previous_error =
                     error(last) + row.purse.previous_advanced + row.purse.calls.previous_open};
    one.exempt = row.exempt;
    one.purse = row.purse;
    one.terms = one.used > Tokens{} ? std::move(row.terms) : PeriodTerms();
    one.previous_terms = one.previous > Tokens{} ? std::move(row.previous_terms) : PeriodTerms();
    if (const auto& own = row.own) {
      one.window = {.begins_ms = own->begins_ms, .ends_ms = own->ends_ms};
      if (own->previous_begins_ms != 0) {
        one.previous_window = {.begins_ms = own->previous_begins_ms, .ends_ms = own->begins_ms};
      } else {
        one.previous.reset();
      }
    }
    if (row.has_quota) {
      one.quota = row.quota;
      one.remaining = row.remaining;
      one.runs_out_ms = runs_out(one, row.remaining);
    }
    return one;
  }

  // Early in a window its own pace says little, so that of the window before counts for the part
  // that is still to come (docs/internals/forecasting.md).
  [[nodiscard]] std::optional<std::int64_t> runs_out(const KeyUsage& use, Tokens remaining) const {
    const bucket::WindowSpan window = use.window.value_or(view_.window);
    const std::int64_t previous_ms =
        use.previous_window
            ? std::max<std::int64_t>(1, window.begins_ms - use.previous_window->begins_ms)
            : previous_ms_;
    const std::int64_t now_ms = std::max(request_.wall_ms, window.begins_ms + 1);
    if (remaining <= Tokens{}) {
      return now_ms;
    }
    const auto passed_ms = static_cast<double>(now_ms - window.begins_ms);
    double pace = use.used.as_double() / passed_ms;
    if (use.previous > Tokens{}) {
      const double part = passed_ms / static_cast<double>(window.ends_ms - window.begins_ms);
      pace =
          part * pace + (1 - part) * use.previous->as_double() / static_cast<double>(previous_ms);
    }
    if (remaining.as_double() >= pace * static_cast<double>(window.ends_ms - now_ms)) {
      return std::nullopt;
    }
    return now_ms + std::llround(remaining.as_double() / pace);
  }

  // The page of a user with `keys` is filled from as many rounds as that takes. Otherwise the
  // number of pages would tell the number of other keys.
  void add_to_page(std::vector<UsageReply>& replies, Instant now) {
    std::optional<KeyHash> end;
    for (const UsageReply& reply : replies) {
      if (reply.more) {
        end = std::min(end.value_or(reply.next), reply.next);
      }
    }
    for (UsageReply& reply : replies) {
      std::ranges::move(keys_of(reply, end), std::back_inserter(view_.keys));
    }
    if (end && request_.matches && view_.keys.size() < kKeysPerRound / 2) {
      ask_all(*end, now);
    } else if (end) {
      view_.next =
          usage_cursor_text({.restore = cursor_->restore, .window = cursor_->window, .from = *end});
    }
  }

  // view_.keys is a heap with the smallest user in front.
  void add_largest(UsageReply& reply, Instant now) {
    for (KeyUsage& one : keys_of(reply, std::nullopt)) {
      view_.keys.push_back(std::move(one));
      std::ranges::push_heap(view_.keys, ranks_before_);
      if (view_.keys.size() > request_.top) {
        std::ranges::pop_heap(view_.keys, ranks_before_);
        view_.keys.pop_back();
      }
    }
    if (reply.more) {
      ask(reply.shard, reply.next, now);
    }
  }

  AdminReply finished() {
    if (request_.top == 0) {
      std::ranges::sort(view_.keys, {}, &KeyUsage::hash);
    } else {
      std::ranges::sort(view_.keys, ranks_before_);
    }
    present_.add_notes("this window", view_);
    previous_.add_notes("the previous window", view_);
    if (previous_.known) {
      view_.previous_window = calendar_.numbered(view_.window.number - 1);
    } else {
      for (KeyUsage& one : view_.keys) {
        one.previous = one.window ? one.previous : std::nullopt;
      }
    }
    return std::move(view_);
  }

  ListUsage request_;
  bool (*ranks_before_)(const KeyUsage&, const KeyUsage&);
  bucket::Calendar calendar_;
  std::uint64_t calendar_id_ = 0;
  Tokens quota_;                  // the limit's own
  std::int64_t previous_ms_ = 1;  // the length of the window before
  std::optional<KeyHash> only_;   // of the key that was asked for
  std::optional<UsageCursor> cursor_;
  std::map<ShardId, UsageRequest> waiting_;
  std::vector<UsageReply> replies_;
  WindowDoubts present_;
  WindowDoubts previous_;
  UsageView view_;
};

}  // namespace

CommandPtr make_window_usage(AdminContext& context, const ListUsage& request) {
  return std::make_unique<WindowUsageCommand>(context, request);
}

}  // namespace brigade::node
