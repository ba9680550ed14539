// The command that lists what the keys of a limit with windows have used.
#include <memory>
#include <utility>

#include "node/admin/commands.h"

namespace brigade::node {
namespace {

class WindowUsageCommand final : public AdminCommand {
 public:
  WindowUsageCommand(AdminContext& context, ListUsage request)
      : AdminCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant /*now*/) override {
    return Refusal::not_found("no usage is counted for " + request_.limit);
  }
  std::optional<AdminReply> result(Instant /*now*/) override { return std::nullopt; }

 private:
  ListUsage request_;
};

}  // namespace

CommandPtr make_window_usage(AdminContext& context, const ListUsage& request) {
  return std::make_unique<WindowUsageCommand>(context, request);
}

}  // namespace brigade::node
