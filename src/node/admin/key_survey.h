// A step of an admin command: reads the keys that have terms from the leaders of their shards, page
// by page. A limit may have 100,000 of them, which are too many for one message and for one turn.
//
// A page covers the same range of (limit, hash) in all shards. It ends where the first shard has
// more than fit. So a leader keeps no state, and the next page may come from its successor.
//
// Threads: single-threaded (owner: an AdminCommand).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/admin/survey_step.h"

namespace brigade::node {

class KeySurvey {
 public:
  // How many keys a page has of each shard, at most.
  [[nodiscard]] static std::uint32_t page_size(std::uint32_t shards);

  // `timer` must outlive this.
  KeySurvey(const NodeContext& node, CommandTimer& timer) : node_(node), timer_(timer) {}

  // Reads the keys of these limits, or without any, of all limits. `filter` says which of them may
  // be left out.
  void start(std::set<std::string> limits, const SurveyRequest& filter, Instant now);
  void on_reply(const SurveyReply& reply);
  // Returns the next page once every shard has answered it, or the time for it is up.
  // Requires: running().
  std::optional<std::vector<KeyRecord>> next_page(Instant now);

  [[nodiscard]] bool running() const { return running_; }
  // The shards whose leaders have missed a page. Their keys are incomplete.
  [[nodiscard]] const std::set<ShardId>& silent() const { return silent_; }

 private:
  void begin_page(const LedgerId& from, Instant now);
  void ask(Instant now);

  NodeContext node_;
  CommandTimer& timer_;
  std::set<std::string> limits_;
  bool running_ = false;
  std::set<ShardId> silent_;
  // The page in flight:
  SurveyRequest request_;
  TimePoint ask_at_;
  Duration pause_{0};
  std::set<ShardId> awaited_;
  std::vector<KeyRecord> keys_;
  std::optional<LedgerId> end_;  // nullopt: it is the last page
};

// A SurveyingCommand that needs all keys of its survey. If the replies have only a first page of
// them, it reads them with a KeySurvey.
class KeyListingCommand : public SurveyingCommand {
 public:
  using SurveyingCommand::SurveyingCommand;

  void on_survey_reply(NodeId from, const SurveyReply& reply) override;
  std::optional<AdminReply> result(Instant now) override;

 protected:
  void start_survey(SurveyRequest request, Instant now);
  // Called for each page.
  virtual void take_keys(const std::vector<KeyRecord>& keys) = 0;
  // Called after the last page.
  virtual std::optional<AdminReply> listed(Instant now) = 0;

 private:
  std::optional<AdminReply> surveyed(Instant now) final;

  SurveyRequest asked_;
  KeySurvey pages_{context_.node, timer_};
};

}  // namespace brigade::node
