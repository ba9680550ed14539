#include "cli/read_flags.h"

#include "cli/table.h"

namespace brigade::cli {

namespace {

void add_visitor_flags(CLI::App& command, recording::ReadOptions& options) {
  const auto read_proxies = [&options](const std::string& text) {
    const auto proxies = bucket::TrustedProxies::parse(text);
    if (!proxies || proxies->count == 0) {
      throw CLI::ValidationError("--proxies",
                                 proxies ? "expected at least 1" : proxies.error().message);
    }
    options.proxies = *proxies;
  };
  command.add_option_function<std::string>(
      "--proxies", read_proxies, "the number or the ranges of trusted proxies, as for /v1/check");
  const auto add_prefix = [&](const char* flag, std::uint8_t& bits, int most) {
    const auto read = [&bits](int given) { bits = static_cast<std::uint8_t>(given); };
    command.add_option_function<int>(flag, read, "one visitor has a network of this length")
        ->check(CLI::Range(1, most));
  };
  add_prefix("--ipv4-prefix", options.prefixes.ipv4, 32);
  add_prefix("--ipv6-prefix", options.prefixes.ipv6, 128);
}

}  // namespace

void add_read_flags(CLI::App& command, recording::Content content,
                    recording::ReadOptions& options) {
  using recording::DateOrder;
  const auto add_field = [&](const char* flag, std::string& field, const std::string& what) {
    command.add_option(flag, field, "name or position of the field with " + what);
  };
  add_field("--time-field", options.time_field, "the time");
  if (content == recording::Content::kTrace) {
    add_field("--key-field", options.key_field, "the key");
    add_field("--cost-field", options.amount_field,
              "the cost; A+B adds two, and none makes each request cost 1");
  } else {
    add_field("--value-field", options.amount_field, "the value");
  }
  const auto add_choice = [&](const char* flag, const std::vector<std::string>& choices,
                              const std::function<void(const std::string&)>& take,
                              const char* what) {
    command.add_option_function<std::string>(flag, take, what)
        ->transform(CLI::IsMember(choices, CLI::ignore_case));
  };
  add_choice(
      "--time-unit", {"ns", "us", "ms", "s", "min", "h", "d"},
      [&options](const std::string& unit) { options.time_unit = recording::unit_called(unit); },
      "the unit of times that are numbers");
  add_choice(
      "--decimal", {"point", "comma"},
      [&options](const std::string& mark) { options.decimal_mark = mark == "point" ? '.' : ','; },
      "the decimal mark, if the file's numbers do not show it");
  add_choice(
      "--date-order", {"dmy", "mdy"},
      [&options](const std::string& order) {
        options.date_order = order == "dmy" ? DateOrder::kDayFirst : DateOrder::kMonthFirst;
      },
      "whether the day or the month is first in 03/04/2026");
  if (content == recording::Content::kTrace) {
    add_choice(
        "--addresses", {"visitor", "literal"},
        [&options](const std::string& how) {
          options.addresses = how == "visitor" ? recording::AddressKeys::kVisitor
                                               : recording::AddressKeys::kLiteral;
        },
        "count IPv6 addresses as /v1/check does, or each as it is written");
    add_visitor_flags(command, options);
  }
  command.add_flag("--skip-bad-rows", options.skips_bad_rows,
                   "skip and count a CSV row with a bad value, instead of stopping");
}

std::string reading_notes(const recording::ReadReport& report, const std::string& command) {
  const std::string prefix = "brigade " + command + ": ";
  std::string notes =
      report.has_guessed ? prefix + "read as " + printable(report.format) + '\n' : "";
  for (const std::string& warning : report.warnings) {
    notes += prefix + printable(warning) + '\n';
  }
  return notes;
}

}  // namespace brigade::cli
