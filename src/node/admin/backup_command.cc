// The command that reads one page of a backup (protocol 11.1).
#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>
#include <utility>

#include "base/hex.h"
#include "node/admin/backup_step.h"
#include "node/admin/commands.h"
#include "node/admin/survey_step.h"

namespace brigade::node {
namespace {

using BackupPart = BackupPosition::Part;

// Where a backup goes on. The client passes it back as text, so no node keeps state for a backup.
struct BackupCursor {
  std::uint64_t restore = 0;  // the number of the latest restore when the backup began
  ShardId shard;
  BackupPosition position;
};

// A node of 0.4.0 adds this to the number of the part, and a backup may go on at another node.
constexpr std::uint64_t kUnusedFlag = 256;

constexpr int kCursorDigits = 16;

std::string cursor_text(const BackupCursor& cursor) {
  const BackupPosition& at = cursor.position;
  std::string text;
  for (const std::uint64_t number :
       {cursor.restore, std::uint64_t{cursor.shard.value()}, static_cast<std::uint64_t>(at.part),
        at.key.high, at.key.low}) {
    text += base::hex(number, kCursorDigits);
  }
  return text + at.limit;
}

std::optional<BackupCursor> parse_cursor(std::string_view text, std::uint32_t shards) {
  std::array<std::uint64_t, 5> numbers{};
  for (std::uint64_t& number : numbers) {
    const std::string_view digits = text.substr(0, kCursorDigits);
    const char* const end = std::from_chars(digits.begin(), digits.end(), number, 16).ptr;
    if (end - digits.begin() != kCursorDigits) {
      return std::nullopt;
    }
    text.remove_prefix(kCursorDigits);
  }
  const auto [restore, shard, flagged, high, low] = numbers;
  const std::uint64_t part = flagged & ~kUnusedFlag;
  if (shard >= shards || part == 0 || part > static_cast<std::uint64_t>(BackupPart::kWindows)) {
    return std::nullopt;
  }
  return BackupCursor{.restore = restore,
                      .shard = ShardId(static_cast<std::uint32_t>(shard)),
                      .position = {.part = static_cast<BackupPart>(part),
                                   .limit = std::string(text),
                                   .key = {.high = high, .low = low}}};
}

// Returns nothing after the last page.
std::optional<BackupCursor> cursor_after(BackupCursor cursor, const BackupReply& reply,
                                         std::uint32_t shards) {
  const BackupPart part = cursor.position.part;
  if (reply.more) {
    cursor.position = reply.next;
  } else if (cursor.shard.value() + 1 < shards) {
    cursor.shard = ShardId(cursor.shard.value() + 1);
    cursor.position = {.part = part};
  } else if (part < BackupPart::kWindows) {
    cursor.shard = ShardId(0);
    cursor.position = {.part = static_cast<BackupPart>(static_cast<int>(part) + 1)};
  } else {
    return std::nullopt;
  }
  return cursor;
}

// A page with spread limits takes three steps: it reads their pools, surveys the levels of the
// shares, and reads again how many tokens the pools have granted. Those that were granted in
// between may have been counted twice.
class ReadBackupCommand final : public AdminCommand {
 public:
  ReadBackupCommand(AdminContext& context, ReadBackup request)
      : AdminCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    ticket_ = ticket;
    started_ = now.slow;
    if (request_.cursor.empty()) {
      pages_.ask_all_for_summaries(now);
    } else if (const auto cursor = parse_cursor(request_.cursor, context_.shards())) {
      cursor_ = *cursor;
      pages_.ask(cursor_.shard, cursor_.position, now);
    } else {
      return Refusal::bad_request("cursor: expected the one of the previous page");
    }
    return std::nullopt;
  }

  void on_backup_reply(const BackupReply& reply) override { pages_.on_reply(reply); }
  void on_survey_reply(NodeId from, const SurveyReply& reply) override {
    survey_.on_reply(from, reply);
  }

  std::optional<AdminReply> result(Instant now) override {
    if (step_ == Step::kShares) {
      if (!survey_.round_over(now)) {
        timer_.poll(now);
        return std::nullopt;
      }
      shares_ = survey_.take_replies();
      step_ = Step::kGrants;
      pages_.ask(cursor_.shard, cursor_.position, now);
    }
    if (!pages_.answered()) {
      return pages_.retry(now);
    }
    if (is_being_restored()) {
      return Refusal::conflict(kUnfinishedRestore);
    }
    if (request_.cursor.empty()) {
      return first_page(now);
    }
    BackupReply& reply = pages_.replies().at(cursor_.shard);
    if (step_ == Step::kGrants) {
      add_shares(reply.spread);
    } else {
      read_ = std::move(reply);
      if (!read_.spread.empty()) {
        survey_shares(now);
        return std::nullopt;
      }
    }
    const auto next = cursor_after(cursor_, read_, context_.shards());
    return encoded(std::move(read_.page), next ? cursor_text(*next) : std::string(), now);
  }

 private:
  enum class Step : std::uint8_t { kPage, kShares, kGrants };

  bool is_being_restored() {
    return std::ranges::any_of(pages_.replies(), [&](const auto& one) {
      const RestoreState& restore = one.second.restore;
      return restore.unfinished() || (!request_.cursor.empty() && restore.number > cursor_.restore);
    });
  }

  AdminReply first_page(Instant now) {
    KeySeed seed = context_.node.config.key_seed;
    BackupPage page;
    for (const auto& [shard, summary] : pages_.replies()) {
      seed = summary.seed.generation > seed.generation ? summary.seed : seed;
      page.version = std::max(page.version, summary.page.version);
    }
    page.seed = seed.value;
    page.one_owner = seed.one_owner;
    const BackupCursor first{
        .restore = seed.generation, .shard = ShardId(0), .position = {.part = BackupPart::kLimits}};
    return encoded(std::move(page), cursor_text(first), now);
  }

  void survey_shares(Instant now) {
    SurveyRequest request{.ticket = ticket_, .partial = true};
    for (const GrantedTokens& limit : read_.spread) {
      request.limits.push_back(limit.limit);
    }
    step_ = Step::kShares;
    survey_.start(std::move(request), now);
  }

  // The tokens of a node that did not answer stay spent.
  void add_shares(const std::vector<GrantedTokens>& granted_since) {
    std::map<std::string, Tokens> held;
    for (const auto& [member, survey] : shares_) {
      for (const BucketReport& share : survey.buckets) {
        held[share.ledger.limit] += share.level;
      }
    }
    for (const GrantedTokens& before : read_.spread) {
      const auto after = std::ranges::find(granted_since, before.limit, &GrantedTokens::limit);
      const auto saved = std::ranges::find(read_.page.buckets, before.limit, &SavedBuckets::limit);
      if (after == granted_since.end() || saved == read_.page.buckets.end()) {
        continue;
      }
      const Tokens moved = std::max(Tokens{}, after->tokens - before.tokens);
      for (bucket::KeyListing::Key& whole : saved->buckets.keys) {
        whole.spent.spent -= std::clamp(held[before.limit] - moved, Tokens{}, whole.spent.spent);
      }
    }
  }

  // The page is dated after its levels were read, so that a restore refills nothing twice.
  AdminReply encoded(BackupPage page, std::string next, Instant now) const {
    page.shards = context_.shards();
    page.taken_ms = request_.wall_ms + (now.slow - started_) / base::milliseconds(1) + 2;
    page.next = std::move(next);
    for (SavedOverride& one : page.overrides) {
      one.member = one.node ? context_.node.members.name_of(one.node) : "";
      one.node = NodeId();
    }
    return EncodedPage{.bytes = context_.codec().encode_page(page)};
  }

  ReadBackup request_;
  Ticket ticket_ = 0;
  TimePoint started_;
  BackupCursor cursor_;
  Step step_ = Step::kPage;
  BackupStep pages_{context_, timer_};
  SurveyStep survey_{context_, timer_};
  BackupReply read_;
  Surveys shares_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const ReadBackup& request) {
  return std::make_unique<ReadBackupCommand>(context, request);
}

}  // namespace brigade::node
