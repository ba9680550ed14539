// Creates the command for each type of AdminRequest.
#pragma once

#include <memory>

#include "node/admin/admin_command.h"

namespace brigade::node {

using CommandPtr = std::unique_ptr<AdminCommand>;

// limit_operation.cc
CommandPtr make_command(AdminContext& context, PutLimits request);
CommandPtr make_command(AdminContext& context, const DeleteLimit& request);
// bucket_commands.cc
CommandPtr make_command(AdminContext& context, const PutOverride& request);
CommandPtr make_command(AdminContext& context, const DeleteOverride& request);
CommandPtr make_command(AdminContext& context, const ResetBucket& request);
CommandPtr make_command(AdminContext& context, const AddCredit& request);
CommandPtr make_command(AdminContext& context, const Transfer& request);
// customer_commands.cc
CommandPtr make_command(AdminContext& context, const ListPlans& request);
CommandPtr make_command(AdminContext& context, SetPlans request);
CommandPtr make_command(AdminContext& context, ForgetKey request);
// ban_commands.cc
CommandPtr make_command(AdminContext& context, const ListBans& request);
CommandPtr make_command(AdminContext& context, const ListNotices& request);
CommandPtr make_unban(AdminContext& context, const ResetBucket& request);
// member_commands.cc
CommandPtr make_command(AdminContext& context, const Drain& request);
CommandPtr make_command(AdminContext& context, const Leave& request);
CommandPtr make_command(AdminContext& context, const Remove& request);
CommandPtr make_command(AdminContext& context, const RecoverShard& request);
// backup_command.cc
CommandPtr make_command(AdminContext& context, const ReadBackup& request);
// restore_commands.cc
CommandPtr make_command(AdminContext& context, const RestoreBackup& request);
// query_commands.cc
CommandPtr make_command(AdminContext& context, const GetStatus& request);
CommandPtr make_command(AdminContext& context, const ListOverrides& request);
CommandPtr make_command(AdminContext& context, const ListRefused& request);
// usage_command.cc
CommandPtr make_window_usage(AdminContext& context, const ListUsage& request);
// largest_users_command.cc
CommandPtr make_largest_users_command(AdminContext& context, const ListUsage& request);
inline CommandPtr make_command(AdminContext& context, const ListUsage& request) {
  const bucket::LimitSpec* const spec = context.declared(request.limit);
  return spec != nullptr && spec->has_windows() ? make_window_usage(context, request)
                                                : make_largest_users_command(context, request);
}
// explain_command.cc
CommandPtr make_command(AdminContext& context, const Explain& request);

}  // namespace brigade::node
