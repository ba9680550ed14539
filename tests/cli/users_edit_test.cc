#include "cli/users_edit.h"

#include <doctest/doctest.h>

#include "api/config/users_file.h"

namespace brigade::cli::users_edit_test {

using access::Permission;

access::User user(const std::string& name, std::uint8_t secret, bool fresh = true) {
  access::User made{.name = name};
  made.secrets.resize(1);
  made.secrets[0].bytes[0] = secret;
  if (fresh) {
    made.may.add(Permission::kDecide);
  }
  return made;
}

std::string hash(std::uint8_t secret) {
  return access::text(user("", secret).secrets[0]);
}

std::string added(const std::string& text, const access::User& one) {
  const auto edited = with_user(text, one, "f");
  return edited ? *edited : "error: " + edited.error().message;
}

TEST_CASE("a new user stands behind the others, as they are indented") {
  access::User few = user("b", 2);
  few.limits = {"shop/*", "api"};
  few.keys = {"eu:*"};
  CHECK(added("", few) ==
        "# Who may do what at the nodes that are started with --users and this file.\n"
        "users:\n  - name: b\n    secrets: [\"" +
            hash(2) +
            "\"]\n    may: [decide]\n    limits: [\"shop/*\", \"api\"]\n    keys: [\"eu:*\"]\n");
  const std::string flat = "users:\n- {name: a, may: [read], secrets: [" + hash(1) + "]}  # first";
  CHECK(added(flat, user("b", 2)) ==
        flat + "\n- name: b\n  secrets: [\"" + hash(2) + "\"]\n  may: [decide]\n");
  CHECK(added("users: []\n", user("b", 2)).find("a layout that this command cannot edit") !=
        std::string::npos);
  CHECK(added("users: [", user("b", 2)).starts_with("error: f:"));
}

TEST_CASE("another secret stands before the latest one, whatever the layout") {
  const access::User again = user("a", 9, false);
  for (const std::string& text :
       {"users:\n  - name: a  # x\n    may: [read]\n    secrets: [\"" + hash(1) + "\"]\n",
        "users:\n  - {name: a, may: [read], secrets: [" + hash(1) + "]}\n",
        "users:\n  - name: a\n    secrets:\n      - " + hash(1) + "\n    may: [read]\n",
        "users:\n  - name: a\n    secrets:\n      - \"" + hash(1) + "\"  # x\n    may: [read]\n",
        "users:\n  - {name: a, may: [read], secrets: [" + hash(1) + ", " + hash(2) + "]}\n"}) {
    CAPTURE(text);
    const std::string edited = added(text, again);
    const auto users = api::read_users(edited, "f");
    REQUIRE_MESSAGE(users.has_value(), edited);
    const auto& secrets = users->all().at(0)->secrets;
    REQUIRE(secrets.size() == 2);
    CHECK(access::text(secrets[0]) == hash(9));
    CHECK(access::text(secrets[1]) == hash(1));
    CHECK((text.find("# x") != std::string::npos) == (edited.find("# x") != std::string::npos));
  }
  const std::string text = "users:\n  - {name: a, may: [read], secrets: [" + hash(1) + "]}\n";
  CHECK(added(text, user("a", 9)).find("leave --may") != std::string::npos);
  // A new user needs a permission.
  CHECK(added(text, user("b", 9, false)).starts_with("error: "));
}

}  // namespace brigade::cli::users_edit_test
