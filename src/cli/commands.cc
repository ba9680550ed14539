#include "cli/commands.h"

namespace brigade::cli {

void add_client_commands(CLI::App& app, int& exit_code) {
  add_show_commands(app, exit_code);
  add_usage_command(app, exit_code);
  add_ban_commands(app, exit_code);
  add_top_command(app, exit_code);
  add_limit_commands(app, exit_code);
  add_decide_commands(app, exit_code);
  add_control_commands(app, exit_code);
  add_plan_commands(app, exit_code);
  add_customer_commands(app, exit_code);
  add_credit_command(app, exit_code);
  add_notices_command(app, exit_code);
  add_backup_commands(app, exit_code);
  add_document_commands(app, exit_code);
  add_user_commands(app, exit_code);
  add_key_commands(app, exit_code);
}

}  // namespace brigade::cli
