// The client commands of `brigade` (docs/reference/cli.md): each asks one node over HTTP.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace brigade::cli {

// Adds every client command. One that is parsed runs at once and sets `exit_code`, which must
// outlive the parse.
void add_client_commands(CLI::App& app, int& exit_code);

// The groups.
void add_show_commands(CLI::App& app, int& exit_code);  // status, members, limits, ...
void add_usage_command(CLI::App& app, int& exit_code);
void add_ban_commands(CLI::App& app, int& exit_code);
void add_plan_commands(CLI::App& app, int& exit_code);
void add_customer_commands(CLI::App& app, int& exit_code);  // block, unblock, forget
void add_credit_command(CLI::App& app, int& exit_code);
void add_notices_command(CLI::App& app, int& exit_code);
void add_top_command(CLI::App& app, int& exit_code);       // top
void add_limit_commands(CLI::App& app, int& exit_code);    // limit apply, list, get, delete
void add_decide_commands(CLI::App& app, int& exit_code);   // acquire, settle, renew
void add_control_commands(CLI::App& app, int& exit_code);  // override, transfer, drain, ...
void add_recover_command(CLI::App& app, int& exit_code);
void add_backup_commands(CLI::App& app, int& exit_code);    // backup, restore
void add_document_commands(CLI::App& app, int& exit_code);  // help, version, man, completion
void add_user_commands(CLI::App& app, int& exit_code);      // user new, list; asks no node
void add_key_commands(CLI::App& app, int& exit_code);       // keys new, status, prune

// `limits`, which is also `limit list`.
void add_limit_list(CLI::App& parent, const std::string& name, int& exit_code);

}  // namespace brigade::cli
