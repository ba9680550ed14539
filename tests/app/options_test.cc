#include "app/options.h"

#include <CLI/CLI.hpp>
#include <doctest/doctest.h>

namespace brigade::app::options_test {

TEST_CASE("--seed-dns needs a name, a number of founders, and an address that DNS can list") {
  NodeOptions options;
  options.seed_dns = "nodes:7420";
  options.expect = 2;
  CHECK(check(options).has_value());
  std::string names;
  SUBCASE("no port") {
    options.seed_dns = "nodes";
    names = "NAME:PORT";
  }
  SUBCASE("no name") {
    options.seed_dns = "127.0.0.1:7420";
    names = "NAME:PORT";
  }
  SUBCASE("seeds as well") {
    options.seeds = {"127.0.0.1:7420"};
    names = "leave one out";
  }
  SUBCASE("no number") {
    options.expect.reset();
    names = "--expect";
  }
  SUBCASE("a name is advertised") {
    options.advertise = "pod-1";
    names = "--advertise";
  }
  SUBCASE("another port") {
    options.peer = "127.0.0.1:7000";
    names = "--advertise";
  }
  const base::Status status = check(options);
  REQUIRE_FALSE(status.has_value());
  CHECK(status.error().message.find(names) != std::string::npos);
}

TEST_CASE("the breaker's flags are read, and its longest time is at least its first") {
  const auto read = [](const std::string& flags) {
    NodeOptions options;
    CLI::App app;
    add_node_command(app, options);
    app.parse("node " + flags);
    return options;
  };
  const base::BreakerSettings set =
      breaker_settings(read("--breaker-failures 2 --breaker-open 1s --breaker-open-max 3s"));
  CHECK(set.failures == 2);
  CHECK(set.open == base::seconds(1));
  CHECK(set.open_max == base::seconds(3));
  CHECK(breaker_settings(read("--breaker-open 1m")).open_max == base::seconds(60));
  CHECK(breaker_settings(read("--breaker-open 1s")).open_max == base::seconds(10));
  CHECK_THROWS(read("--breaker-failures 0"));
  CHECK(check(read("--breaker-open 0s")).error().message.starts_with("--breaker-open:"));
  CHECK(check(read("--breaker-open 2s --breaker-open-max 1s"))
            .error()
            .message.starts_with("--breaker-open-max:"));
}

}  // namespace brigade::app::options_test
