#include "access/access_control.h"

#include <doctest/doctest.h>

namespace brigade::access::access_control_test {

std::string token(std::uint8_t first) {
  std::array<std::uint8_t, 32> random{};
  random[0] = first;
  return make_token(random);
}

User user(const std::string& name, std::uint8_t first) {
  User made{.name = name, .secrets = {hash_of(token(first))}};
  made.may.add(Permission::kDecide);
  return made;
}

Users users(const std::vector<User>& some) {
  return std::move(Users::make(some, {})).value();
}

TEST_CASE("without users everybody may do everything") {
  Caller caller(nullptr);
  CHECK_FALSE(caller.restricted());
  CHECK(caller.number() == 0);
  CHECK(caller.renew());
}

TEST_CASE("a caller is whose token it showed last") {
  const AccessControl control(users({user("a", 1), user("b", 2)}));
  Caller caller(&control);
  REQUIRE(caller.restricted());
  CHECK_FALSE(caller.logged_in());
  CHECK_FALSE(caller.user().may.allow(Permission::kAny));
  CHECK_FALSE(caller.login(token(1)).has_value());
  CHECK(caller.user().name == "a");
  CHECK(caller.login(token(3)) == "unknown access token: it may have been replaced");
  CHECK(caller.login(token(2).substr(1)).has_value());
  CHECK(caller.user().name == "a");
  CHECK_FALSE(caller.login(token(2)).has_value());
  CHECK(caller.user().name == "b");
  caller.logout();
  CHECK_FALSE(caller.logged_in());
}

TEST_CASE("when users are replaced, callers stay if their token does") {
  AccessControl control(users({user("a", 1), user("b", 2)}));
  Caller a(&control);
  Caller b(&control);
  Caller nobody(&control);
  a.login(token(1));
  b.login(token(2));
  User changed = user("a", 1);
  changed.limits = {"api"};
  control.replace(users({changed}));
  CHECK(b.user().name == "b");  // until it is renewed
  CHECK_FALSE(b.renew());
  CHECK(a.renew());
  CHECK(a.user().limits.size() == 1);
  CHECK(nobody.renew());
}

TEST_CASE(
    "ids and secrets are worth something to one user only, whichever of its tokens it shows") {
  User both = user("a", 1);
  both.secrets.push_back(hash_of(token(3)));
  const AccessControl control(users({both, user("b", 2)}));
  Caller a(&control);
  Caller again(&control);
  Caller b(&control);
  a.login(token(1));
  again.login(token(3));
  b.login(token(2));
  CHECK(a.number() == again.number());
  CHECK(a.number() != b.number());
  CHECK(a.own_id("1") == again.own_id("1"));
  CHECK(a.own_id("1") != b.own_id("1"));
}

}  // namespace brigade::access::access_control_test
