// The command that gives a key of a calendar quota credit (protocol 6.20).
#include <memory>
#include <utility>

#include "node/admin/commands.h"
#include "node/admin/key_commands.h"
#include "node/admin/propose_step.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

std::optional<Refusal> mistake_in_credit(const AddCredit& credit, const bucket::LimitSpec* spec) {
  if (spec == nullptr || !credit.key.empty()) {
    if (auto mistake = mistake_in_key(credit.limit, spec)) {
      return mistake;
    }
  } else if (spec->per_key) {
    return Refusal::bad_request(credit.limit +
                                " has a quota for each key: expected one of them (--key)");
  }
  if (!spec->has_windows()) {
    return Refusal::bad_request(credit.limit + " has no `window`: only a quota can have credit");
  }
  return std::nullopt;
}

class CreditCommand final : public ProposingCommand {
 public:
  CreditCommand(AdminContext& context, AddCredit request)
      : ProposingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    const bucket::LimitSpec* const spec = context_.declared(request_.limit);
    const KeySpace space(request_.limit, context_.node.config.key_seed);
    const KeyHash key = space.hash(request_.key);
    TopUp top_up{.key = {.limit = request_.limit, .key = key},
                 .text = spec != nullptr && spec->keep_keys ? request_.key : "",
                 .order = {.id = base::hash_key(request_.id, 0).low,
                           .at_ms = request_.wall_ms,
                           .amount = request_.amount,
                           .this_window = request_.this_window}};
    entries_.propose(space.home(key, context_.shards()), Configure{.top_up = std::move(top_up)},
                     now);
    return mistake_in_credit(request_, spec);
  }

  std::optional<AdminReply> result(Instant now) override {
    std::optional<AdminReply> reply = entries_.result(now);
    if (Done* const done = reply ? std::get_if<Done>(&*reply) : nullptr) {
      // After a change of leader, only the stored time tells this command's own first entry from
      // that of an earlier command.
      std::optional<ToppedUp>& told = done->topped_up;
      done->repeated = entries_.had_no_effect() || (told && told->at_ms != request_.wall_ms);
      if (told && done->repeated) {
        told->amount = told->reserved = Tokens{};
      }
    }
    return reply;
  }

 private:
  AddCredit request_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const AddCredit& request) {
  return std::make_unique<CreditCommand>(context, request);
}

}  // namespace brigade::node
