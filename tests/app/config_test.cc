// node.conf, through the flags of `brigade node`.
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <doctest/doctest.h>
#include <unistd.h>

#include "app/options.h"

namespace brigade::app::config_test {

using Texts = std::vector<std::string>;

struct Configured {
  NodeOptions options;
  std::string path =
      std::filesystem::temp_directory_path() / ("brigade-config-" + std::to_string(::getpid()));

  explicit Configured(const std::string& text, const std::string& flags = "") {
    std::ofstream(path) << text;
    CLI::App app;
    add_node_command(app, options);
    app.parse("node --config " + path + " " + flags);
    std::filesystem::remove(path);
  }

  [[nodiscard]] std::string without_path(std::string text) const {
    for (auto at = text.find(path); at != std::string::npos; at = text.find(path)) {
      text.replace(at, path.size(), "f");
    }
    return text;
  }
  [[nodiscard]] std::string error() const {
    const base::Status status = check(options);
    return status ? "" : without_path(status.error().message);
  }
  [[nodiscard]] std::string warnings() const {
    std::string all;
    for (const std::string& warning : options.report.warnings) {
      all += without_path(warning) + "\n";
    }
    return all;
  }
};

TEST_CASE("settings are read as people write them") {
  const Configured read(
      "\xEF\xBB\xBF# comment\r\n"
      "zone = west ; comment\r\n"
      "data=/srv/my data, old\r\n"
      "users=\"/etc/#1/users.yaml\"  # comment\n"
      "redis=[::1]:7000\n"
      "http-name=[  # two of them\n"
      "  'x.example',\n"
      "  # \"gone.example\",\n"
      "  y.example,\n"
      "]\n"
      "seed=127.0.0.1:1 127.0.0.1:2\n"
      "seed=\"127.0.0.1:3\"\n"
      "Log_Level=WARNING\n"
      "on-stop: Leave\n"
      "replace-after=2 days\n"
      "grace=0\n"
      "memory-max=1.5Gi\n"
      "shards=1k\n"
      "insecure=Enabled\n");
  const NodeOptions& options = read.options;
  CHECK(read.error() == "");
  CHECK(read.warnings() == "");
  CHECK(options.zone == "west");
  CHECK(options.data == "/srv/my data, old");
  CHECK(options.users == "/etc/#1/users.yaml");
  CHECK(options.redis == "[::1]:7000");
  CHECK(options.http_names == Texts{"x.example", "y.example"});
  CHECK(options.seeds.size() == 3);
  CHECK(options.log_level == "warn");
  CHECK(options.on_stop == OnStop::kLeave);
  CHECK(options.replace_after == std::chrono::hours(48));
  CHECK(options.memory_max == 3U << 29U);
  CHECK(options.shards == 1000);
  CHECK(options.insecure);
  CHECK(Configured("insecure\n").options.insecure);
  CHECK_FALSE(Configured("insecure=no\n").options.insecure);
}

TEST_CASE("a doubtful setting gets a warning that has its line") {
  const Configured read("zone=west\nshards=12\nzone=west\ndata=/srv/a#b\nregion\n");
  CHECK(read.error() == "");
  CHECK(read.options.zone == "west");
  CHECK(read.options.shards == 12);
  CHECK(read.options.data == "/srv/a");
  CHECK(read.warnings() ==
        "f:4: `#` begins a comment; put the value in quotes if it belongs to it\n"
        "f:5: `region` has no value, and is read as `region=true`\n");
}

TEST_CASE("a number that may be octal is refused") {
  CHECK(Configured("shards=012\n").error() ==
        "f:1: --shards: '012' is ambiguous: write 12, or 10 if it is octal");
}

TEST_CASE("no line of the file is ignored") {
  CHECK(Configured("insecure=true\nzone=west\ninsecure=false\n").error() ==
        "f:3: `insecure` is set in line 1 and in line 3: keep one");
  CHECK(Configured("# comment\rzone=west\r").options.zone == "west");
  CHECK(Configured("# comment\rzone=west\rlimit=a\r")
            .error()
            .starts_with("f:3: unknown name `limit`"));
  CHECK(Configured("x\n").error().starts_with("f:1: unknown name `x`"));
}

TEST_CASE("all mistakes are told, each with its line") {
  CHECK(Configured("zone=a\nzone=b\ngrace=soon\nname=\"a\",\"b\"\nseed=[x\n").error() ==
        "f:2: `zone` is set in line 1 and in line 2: keep one\n"
        "f:3: --grace: expected a duration such as 200ms, 5s or 1h30m, got 'soon'\n"
        "f:4: name: expected one value\n"
        "f:5: expected `]`: the list is not closed");
  CHECK(Configured("\ngrace=1h\n").error() == "f:2: --grace: expected at most 10m");
  CHECK(Configured("grace=1s\n", "--grace 1h").error() == "--grace: expected at most 10m");
  CHECK(Configured(std::string(2U << 20U, '#')).error().ends_with("expected at most 1 MiB"));
}

}  // namespace brigade::app::config_test
