#include "node/admin/key_survey.h"

#include <algorithm>
#include <utility>

namespace brigade::node {
namespace {

constexpr std::uint32_t kKeysPerPage = 4096;  // of all shards together
constexpr Duration kPagePatience = base::seconds(2);
constexpr Duration kPageRepeat = base::milliseconds(300);
// A node that leads all shards answers itself at once. It must get to decisions in between.
constexpr Duration kBetweenPages = base::milliseconds(1);

}  // namespace

std::uint32_t KeySurvey::page_size(std::uint32_t shards) {
  return std::max<std::uint32_t>(kKeysPerPage / shards, 64);
}

void KeySurvey::start(std::set<std::string> limits, const SurveyRequest& filter, Instant now) {
  limits_ = std::move(limits);
  silent_.clear();
  request_ = {.keys = true, .partial = true};
  request_.keys_per_shard = page_size(node_.config.shards);
  request_.only_overrides = filter.only_overrides;
  // A shard that becomes even between two pages would leave a key with only some of its limits.
  request_.filter = filter.filter == KeyFilter::kUneven ? KeyFilter::kAll : filter.filter;
  if (limits_.size() == 1) {
    request_.only.limit = *limits_.begin();
  }
  begin_page({}, now);
  ask_at_ = now.slow;
}

void KeySurvey::begin_page(const LedgerId& from, Instant now) {
  const auto wanted = limits_.lower_bound(from.limit);
  running_ = limits_.empty() || wanted != limits_.end();
  if (!running_) {
    return;
  }
  const bool skips = !limits_.empty() && *wanted != from.limit;
  request_.keys_from = skips ? LedgerId{.limit = *wanted, .key = {}} : from;
  request_.ticket = node_.outbox.new_ticket();
  for (std::uint32_t shard = 0; shard < node_.config.shards; ++shard) {
    if (!silent_.contains(ShardId(shard))) {
      awaited_.insert(ShardId(shard));
    }
  }
  timer_.start(kPagePatience, now);
  ask_at_ = now.slow + kBetweenPages;
  pause_ = kPageRepeat;
}

void KeySurvey::ask(Instant now) {
  node_.outbox.send(node_.config.id, request_);
  for (const auto& [id, peer] : node_.members.peers()) {
    if (peer.live && !peer.guest) {
      node_.outbox.send(id, request_);
    }
  }
  ask_at_ = now.slow + pause_;
}

void KeySurvey::on_reply(const SurveyReply& reply) {
  if (!running_ || reply.ticket != request_.ticket) {
    return;
  }
  bool news = false;
  for (const ReplicaReport& replica : reply.replicas) {
    news = (replica.leads && awaited_.erase(replica.shard) > 0) || news;
  }
  if (!news) {
    return;
  }
  keys_.insert(keys_.end(), reply.keys.begin(), reply.keys.end());
  if (reply.has_more_keys() && (!end_ || reply.keys_end < *end_)) {
    end_ = reply.keys_end;
  }
  if (awaited_.empty()) {
    timer_.wake_at = TimePoint{};
  }
}

std::optional<std::vector<KeyRecord>> KeySurvey::next_page(Instant now) {
  if (!awaited_.empty() && !timer_.expired(now)) {
    if (now.slow >= ask_at_) {
      ask(now);
    }
    timer_.wake_at = ask_at_;
    return std::nullopt;
  }
  silent_.merge(awaited_);
  const std::optional<LedgerId> end = std::exchange(end_, std::nullopt);
  std::vector<KeyRecord> page = std::exchange(keys_, {});
  // A shard may have answered with keys beyond the end that another one has set.
  std::erase_if(page, [&](const KeyRecord& one) {
    return (end && one.id >= *end) || (!limits_.empty() && !limits_.contains(one.id.limit));
  });
  running_ = false;
  if (end && *end > request_.keys_from) {
    begin_page(*end, now);
  }
  return page;
}

// ---- KeyListingCommand ----

void KeyListingCommand::start_survey(SurveyRequest request, Instant now) {
  request.keys_per_shard = request.keys ? KeySurvey::page_size(context_.shards()) : 0;
  asked_ = request;
  survey_.start(std::move(request), now);
}

void KeyListingCommand::on_survey_reply(NodeId from, const SurveyReply& reply) {
  pages_.on_reply(reply);
  SurveyingCommand::on_survey_reply(from, reply);
}

std::optional<AdminReply> KeyListingCommand::surveyed(Instant now) {
  const Surveys& replies = survey_.replies();
  if (std::ranges::any_of(replies, [](const auto& one) { return one.second.has_more_keys(); })) {
    const std::string& limit = asked_.only.limit;
    pages_.start(limit.empty() ? std::set<std::string>() : std::set{limit}, asked_, now);
    return std::nullopt;
  }
  for (const auto& [member, reply] : replies) {
    take_keys(reply.keys);
  }
  return listed(now);
}

std::optional<AdminReply> KeyListingCommand::result(Instant now) {
  if (!pages_.running()) {
    return SurveyingCommand::result(now);
  }
  const auto page = pages_.next_page(now);
  if (!pages_.silent().empty()) {
    return no_leader_answers(*pages_.silent().begin());
  }
  if (page) {
    take_keys(*page);
  }
  return pages_.running() ? std::nullopt : listed(now);
}

}  // namespace brigade::node
