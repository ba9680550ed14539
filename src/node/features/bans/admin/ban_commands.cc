// The commands that list bans and pauses, and lift one (protocol 12).
#include <algorithm>
#include <iterator>
#include <utility>

#include "node/admin/commands.h"
#include "node/admin/propose_step.h"
#include "node/admin/survey_responder.h"
#include "node/admin/survey_step.h"

namespace brigade::node {
namespace {

// A limit without keys has no bans, but it may have a pause.
std::optional<Refusal> mistake_in_banned(const std::string& limit, const std::string& key,
                                         const bucket::LimitSpec* spec) {
  return spec != nullptr && spec->pauses() && key.empty() ? std::nullopt
                                                          : mistake_in_key(limit, spec);
}

class ListBansCommand final : public SurveyingCommand {
 public:
  ListBansCommand(AdminContext& context, ListBans request)
      : SurveyingCommand(context), query_(std::move(request.query)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    const std::string& limit = query_.limit;
    if (!limit.empty() && limit != bucket::kThrottleName &&
        !limit.starts_with(bucket::kImplicitNames)) {
      if (auto mistake = mistake_in_banned(limit, query_.key, context_.declared(limit))) {
        return mistake;
      }
    }
    query_.hash = KeySpace(limit, context_.node.config.key_seed).hash(query_.key);
    SurveyRequest survey{.ticket = ticket, .partial = true};
    survey.bans = query_;
    survey_.start(std::move(survey), now);
    return std::nullopt;
  }

 private:
  [[nodiscard]] bool needs_leader(ShardId shard) const override {
    if (query_.limit.empty() || query_.limit == bucket::kThrottleName || query_.key.empty()) {
      return true;
    }
    return ShardMap::home_of(ShardMap::placement(query_.limit), query_.hash, context_.shards()) ==
           shard;
  }

  std::optional<AdminReply> surveyed(Instant /*now*/) override {
    BanList list;
    for (auto& [id, survey] : survey_.take_replies()) {
      std::ranges::move(survey.bans, std::back_inserter(list.bans));
    }
    keep_first_bans(list.bans, query_.most);
    if (list.bans.size() == query_.most) {
      list.next = list.bans.back().id.key;
    }
    return list;
  }

  BansQuery query_;
};

// The bucket stays as it is. This is also the reset of CL.THROTTLE, whose buckets no entry knows.
class UnbanCommand final : public ProposingCommand {
 public:
  UnbanCommand(AdminContext& context, ResetBucket request)
      : ProposingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    const bucket::LimitSpec* spec = context_.declared(request_.limit);
    const bool all_throttles = request_.limit == bucket::kThrottleName && spec == nullptr;
    if (!all_throttles && !request_.limit.starts_with(bucket::kImplicitNames)) {
      if (auto mistake = mistake_in_banned(request_.limit, request_.key, spec)) {
        return mistake;
      }
      if (spec->per_key && request_.key.empty()) {
        return Refusal::bad_request(request_.limit +
                                    " has a bucket for each key: expected one of them (--key)");
      }
    } else if (all_throttles || request_.key.empty()) {
      return Refusal::bad_request(
          "of CL.THROTTLE only a ban can be lifted: expected its limit and its key (--key), as "
          "`brigade bans cl.throttle` lists them");
    }
    const KeySpace space(request_.limit, context_.node.config.key_seed);
    const KeyHash key = space.hash(request_.key);
    entries_.propose(space.home(key, context_.shards()), ChangeBans{.lifted = {key}}, now);
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    if (entries_.had_no_effect()) {
      const bucket::LimitSpec* const spec = context_.declared(request_.limit);
      const char* const kind = spec != nullptr && spec->pauses() ? "pause" : "ban";
      return Refusal::not_found(request_.limit + " has no " + kind +
                                (request_.key.empty() ? "" : " of the key " + request_.key) +
                                (request_.key.empty() ? ""
                                 : request_.only_ban
                                     ? "; `brigade unblock` lifts a block"
                                     : ", and a bucket of CL.THROTTLE cannot be reset"));
    }
    return entries_.result(now);
  }

 private:
  ResetBucket request_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const ListBans& request) {
  return std::make_unique<ListBansCommand>(context, request);
}

CommandPtr make_unban(AdminContext& context, const ResetBucket& request) {
  return std::make_unique<UnbanCommand>(context, request);
}

}  // namespace brigade::node
