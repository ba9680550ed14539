// The command that reads the next notices of all shards (protocol 6.22).
//
// A cursor has the last number that was read of each shard, so no node keeps state for a reader.
#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/admin/commands.h"
#include "node/admin/survey_step.h"
#include "node/decide/local_limits.h"

namespace brigade::node {
namespace {

constexpr std::uint32_t kNoticesPerPage = 1024;  // of all shards: one node may lead them all
constexpr int kNoticeCursorBase = 36;

std::string notice_cursor_text(const std::vector<std::uint64_t>& numbers) {
  std::string text;
  for (const std::uint64_t number : numbers) {
    std::array<char, 16> digits{};
    text.append(text.empty() ? "" : "-")
        .append(digits.data(),
                std::to_chars(digits.begin(), digits.end(), number, kNoticeCursorBase).ptr);
  }
  return text + '.';
}

// The dot at its end shows that it was not cut.
std::optional<std::vector<std::uint64_t>> parse_notice_cursor(std::string_view text) {
  std::vector<std::uint64_t> numbers;
  for (const char* at = text.begin();; ++at) {
    const auto [end, error] =
        std::from_chars(at, text.end(), numbers.emplace_back(), kNoticeCursorBase);
    if (error != std::errc() || end == text.end()) {
      return std::nullopt;
    }
    if (*end != '-') {
      return std::string_view(end, text.end()) == "." ? std::optional(numbers) : std::nullopt;
    }
    at = end;
  }
}

class ListNoticesCommand final : public SurveyingCommand {
 public:
  ListNoticesCommand(AdminContext& context, ListNotices request)
      : SurveyingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    if (!request_.limit.empty() && context_.declared(request_.limit) == nullptr) {
      return context_.limits.refusal(nullptr, {.limit = request_.limit}) == Verdict::kNoRights
                 ? Refusal::unavailable("this node has not heard of the limits yet")
                 : Refusal::not_found("no limit is named " + request_.limit);
    }
    if (!request_.cursor.empty()) {
      auto numbers = parse_notice_cursor(request_.cursor);
      if (!numbers) {
        return Refusal::bad_request("after: expected the `next` of an earlier page");
      }
      query_.after = *std::move(numbers);
    }
    goes_on_ = query_.after.size() == context_.shards();
    if (!goes_on_) {
      query_.after.assign(context_.shards(), 0);
    }
    query_.most = std::max(1U, kNoticesPerPage / context_.shards());
    SurveyRequest survey{.ticket = ticket, .partial = true};
    survey.notices = query_;
    survey_.start(std::move(survey), now);
    return std::nullopt;
  }

 private:
  std::optional<AdminReply> surveyed(Instant /*now*/) override {
    NoticeList list{.restarted = !goes_on_ && !request_.cursor.empty()};
    // Of two members that believe to lead a shard, both have only what is committed.
    std::vector<const ShardNotices*> longest(context_.shards());
    for (const auto& [id, survey] : survey_.replies()) {
      for (const ShardNotices& one : survey.notices) {
        if (one.shard.value() < longest.size()) {
          const ShardNotices*& known = longest[one.shard.value()];
          known = known == nullptr || known->notices.size() < one.notices.size() ? &one : known;
        }
      }
    }
    for (std::uint32_t shard = 0; shard < longest.size(); ++shard) {
      if (longest[shard] == nullptr) {
        list.silent.emplace_back(shard);
      } else if (!longest[shard]->notices.empty()) {
        add(longest[shard]->notices, query_.after[shard], list);
      }
    }
    std::ranges::stable_sort(list.notices, {}, &Notice::number);
    list.next = notice_cursor_text(query_.after);
    return list;
  }

  void add(const std::vector<Notice>& notices, std::uint64_t& read, NoticeList& list) const {
    list.missed = list.missed || (goes_on_ && read < notices.front().after);
    list.more = list.more || notices.size() >= query_.most;
    read = notices.back().number;
    for (const Notice& one : notices) {
      if (request_.limit.empty() || one.id.limit == request_.limit) {
        list.notices.push_back(one);
      }
    }
  }

  ListNotices request_;
  NoticesQuery query_;
  bool goes_on_ = false;  // from a cursor
};

}  // namespace

CommandPtr make_command(AdminContext& context, const ListNotices& request) {
  return std::make_unique<ListNoticesCommand>(context, request);
}

}  // namespace brigade::node
