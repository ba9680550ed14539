#include "cli/command_tree.h"

#include <doctest/doctest.h>

#include "cli/completions.h"
#include "cli/man_page.h"

namespace brigade::cli::command_tree_test {

CommandText sample() {
  CLI::App app("a program");
  CLI::App* limit = app.add_subcommand("limit", "limits");
  CLI::App* apply = limit->add_subcommand("apply", "a file's limits");
  static std::string text;
  static int number = 0;
  static bool flag = false;
  apply->add_option("FILE", text, "which one")->required();
  CLI::Option_group* group = apply->add_option_group("how", "any of");
  group->add_option("--format", text, "of the file")
      ->check(CLI::IsMember(std::vector{"yaml", "json"}));
  group->add_option("--times", number, "how often")->check(CLI::Range(1, 9))->default_str("2");
  apply->add_flag("--check", flag, "only check");
  return command_tree(app);
}

TEST_CASE("the tree has what the parser knows, flags of groups included") {
  const CommandText tree = sample();
  const auto all = all_commands(tree);
  REQUIRE(all.size() == 3);
  const CommandText& apply = *all[2];
  CHECK(apply.path == "brigade limit apply");
  CHECK(apply.name() == "apply");
  REQUIRE(apply.arguments.size() == 1);
  CHECK(apply.arguments[0].name == "FILE");
  REQUIRE(apply.flags.size() == 4);  // --help first
  CHECK(apply.flags[1].name == "--check");
  CHECK(apply.flags[1].value.empty());
  CHECK(apply.flags[2].choices == std::vector<std::string>{"yaml", "json"});
  CHECK(apply.flags[3].value == "N");
  CHECK(apply.flags[3].fallback == "2");
}

TEST_CASE("texts of the man page are no commands to its formatter") {
  const CommandText tree{.path = "brigade", .description = ".5 of a token - or C:\\x"};
  CHECK(man_page(tree, "1").find("\n\\&.5 of a token \\- or C:\\ex\n") != std::string::npos);
}

TEST_CASE("quotes in descriptions end no string of a shell") {
  const CommandText tree = sample();
  CHECK(completions(tree, "zsh").find("'apply:a file'\\''s limits'") != std::string::npos);
  CHECK(completions(tree, "fish").find("-a apply -d 'a file\\'s limits'") != std::string::npos);
}

}  // namespace brigade::cli::command_tree_test
