#include "api/config/limits_file.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <set>
#include <utility>

#include "api/config/ban_field.h"
#include "api/config/quota_fields.h"
#include "api/config/simple_field.h"
#include "api/config/terms_file.h"
#include "api/config/window_fields.h"
#include "api/config/yaml_fields.h"
#include "base/duration_text.h"
#include "base/value_text.h"
#include "bucket/limit_defaults.h"
#include "bucket/limit_kind.h"
#include "node/types/commands.h"

namespace brigade::api {
namespace {

using base::Error;
using base::Tokens;
using bucket::LimitSpec;
using bucket::Permille;

base::Result<Permille> read_permille(std::string_view text) {
  const auto value = base::parse_fraction(text);
  if (!value) {
    return value.error();
  }
  if (*value < 0 || *value > 1000) {
    return base::expected_error("a number such as 0.85 or 85%", text);
  }
  return static_cast<Permille>(std::lround(*value * 1000));
}

// Fields of a limit that are not just texts.
class Reader : public YamlFields {
 public:
  explicit Reader(const TermsOptions& options) : YamlFields(Nulls::kLeftOut), options_(options) {}

  [[nodiscard]] const TermsOptions& options() const { return options_; }

  template <class T>
  Field amount(T& out) {
    return parsed(out, "a number of tokens", base::parse_tokens);
  }
  template <class T>
  Field rate(T& out) {
    return parsed(out, "a rate", read_rate);
  }
  Field fraction(Permille& out) { return parsed(out, "a number", read_permille); }
  Field factor(Permille& out) {
    return parsed(out, "a number",
                  [](std::string_view text) { return read_permille(base::without_times(text)); });
  }
  Field duration(base::Duration& out) { return parsed(out, "a duration", base::read_period); }
  template <class T>
  Field count(T& out, std::int64_t least, std::int64_t most) {
    return parsed(out, "a whole number", [least, most](std::string_view text) {
      return base::parse_whole(text, least, most);
    });
  }

 private:
  TermsOptions options_;
};

Reader::Field priorities(Reader& reader, LimitSpec& spec) {
  return [&](const YamlNode& node) {
    if (!node.is_map() && !node.is_nothing()) {
      reader.expected(node, "priority: fraction");
    }
    for (const YamlEntry& entry : node.entries()) {
      bucket::PrioritySpec one{.name = reader.text(entry.key, "a class")};
      reader.within(one.name, [&] { reader.fraction(one.reserved)(entry.value); });
      spec.priorities.push_back(std::move(one));
    }
  };
}

Reader::Field spread(Reader& reader, LimitSpec& spec) {
  return [&](const YamlNode& node) {
    bool yes = false;
    reader.flag(yes)(node);
    spec.spread = yes ? bucket::Spread::kYes : bucket::Spread::kNo;
  };
}

// Notes in `stated` whether the field is given its default value.
template <class T>
Reader::Field stating(Reader::Field read, const T& value, bool& stated) {
  return [read = std::move(read), usual = value, &value, &stated](const YamlNode& node) {
    read(node);
    stated = value == usual;
  };
}

// Saved files of `limit get` may have `karma`, `on_isolated` and `lend.max_share`.
Reader::Field fairness(Reader& reader, LimitSpec& spec) {
  return reader.choice(spec.fairness, {{"proportional", bucket::Fairness::kProportional},
                                       {"maxmin", bucket::Fairness::kMaxMin},
                                       {"karma", bucket::Fairness::kMaxMin}});
}

// These are read last: they depend on `window`, and on each other.
void add_terms_fields(TermsNodes& nodes, Reader::Fields& fields) {
  fields["plans"] = [&](const YamlNode& node) { nodes.plans = &node; };
  fields["keys"] = [&](const YamlNode& node) { nodes.keys = &node; };
  fields["match"] = [&](const YamlNode& node) { nodes.match = &node; };
  fields["match_part"] = [&](const YamlNode& node) { nodes.match_part = &node; };
}

Reader::Field window(Reader& reader, LimitSpec& spec, bool& is_given) {
  return [&](const YamlNode& node) {
    spec.sliding = node.is_text() && is_sliding(node.text());
    if (spec.sliding) {
      return;
    }
    is_given = true;
    reader.parsed(spec.window, "a period such as month", read_window)(node);
  };
}

// `min` is a number of slots or a rate. Whether it fits the limit is for bucket::validate to say.
Reader::Field adapt(Reader& reader, bucket::AdaptSpec& spec) {
  return [&](const YamlNode& node) {
    if (node.is_nothing()) {
      return;
    }
    const auto min = [&](const YamlNode& inner) {
      // A rate has a unit of time, which a number lacks.
      const bool is_rate = !base::parse_number(inner.text()) && inner.is_text();
      (is_rate ? reader.rate(spec.min_rate)
               : reader.count(spec.min_slots, 1, bucket::kInFlightMax))(inner);
    };
    const auto watch = [&](const YamlNode& inner) { spec.watch = reader.text(inner, "a name"); };
    const auto per = [&](const YamlNode& inner) {
      spec.per_node =
          inner.is_text() && base::ascii_lower(base::trim_blanks(inner.text())) == "node";
      if (!spec.per_node) {
        reader.fail(inner, "expected node; without `per`, the whole limit adapts");
      }
    };
    const std::size_t before = reader.mistakes().count();
    reader.map(
        node, "min: 4",
        {{"min", min}, {"latency", reader.duration(spec.latency)}, {"watch", watch}, {"per", per}});
    if (reader.mistakes().count() == before && !spec.per_node && spec.min_slots == 0 &&
        spec.min_rate == bucket::DeclaredRate()) {
      reader.fail(node, "expected min: the least number of slots, or the least rate");
    }
  };
}

// Beside `in_flight` or `adapt: {per: node}`, rate and burst may both be left out.
void check_complete(Reader& reader, const YamlNode& node, const LimitSpec& spec,
                    std::set<std::string> missing) {
  if (!spec.has_tokens() && missing.contains("rate") && missing.contains("burst")) {
    missing.erase("rate");
    missing.erase("burst");
  } else if (!spec.has_tokens() && missing.empty()) {
    reader.fail(node, "burst: expected at least 1, or neither rate nor burst");
  } else if (!spec.has_windows()) {
    missing.erase("burst");
  }
  std::string names;
  for (const std::string& one : missing) {
    names += (names.empty() ? "" : " and ") + one;
  }
  if (!names.empty()) {
    reader.fail(node, std::string("a limit needs a name, and a rate") +
                          (spec.sliding ? " for its sliding window" : " or a window with a burst") +
                          ": expected " + names);
  }
}

// Of a limit with windows, which has no rate of its own.
void read_quota(Reader& reader, const YamlNode& node, bool alone, LimitSpec& spec) {
  if (!alone) {
    reader.fail(node, "rate: expected none with `window`: the burst is the quota of each window");
  }
  spec.set_quota(spec.burst);
}

Reader::Fields sizing_fields(Reader& reader, LimitSpec& spec) {
  bucket::SizingSpec& sizing = spec.sizing;
  return {{"min", reader.amount(sizing.min)},
          {"max", reader.amount(sizing.max)},
          {"threshold_high", reader.fraction(sizing.threshold_high)},
          {"threshold_low", reader.fraction(sizing.threshold_low)},
          {"growth", stating(reader.factor(sizing.growth), sizing.growth, spec.stated.growth)},
          {"shrink", stating(reader.factor(sizing.shrink), sizing.shrink, spec.stated.shrink)},
          {"predict", reader.flag(sizing.predict)}};
}

Tokens default_burst(const bucket::DeclaredRate& rate) {
  return std::max(Tokens::whole(1), rate.amount);
}

Reader::Field limit_rate(Reader& reader, LimitSpec& spec, std::set<std::string>& missing) {
  return [&](const YamlNode& node) {
    std::optional<bucket::DeclaredRate> value;
    reader.rate(value)(node);
    if (value) {
      spec.set_rate(*value);
      spec.burst = missing.contains("burst") ? default_burst(*value) : spec.burst;
    }
    missing.erase("rate");
  };
}

LimitSpec read_one(Reader& reader, const YamlNode& node) {
  LimitSpec spec;
  reader.subject(YamlFields::name_of(node, "limit"));
  std::set<std::string> missing{"burst", "name", "rate"};
  const Reader::Fields bucket = sizing_fields(reader, spec);
  const Reader::Fields lend{{"enabled", reader.flag(spec.lend.enabled)},
                            {"max_share", reader.fraction(spec.lend.unused_share)},
                            {"reserve", reader.amount(spec.lend.reserve)}};
  const Reader::Fields queue{{"max_wait", reader.duration(spec.queue.max_wait)},
                             {"max_waiting", reader.count(spec.queue.max_waiting, 1, 1'000'000)}};
  WindowStartFields start;
  bool has_window = false;
  std::optional<bucket::Mode> mode;
  const auto burst = [&](const YamlNode& inner) {
    reader.amount(spec.burst)(inner);
    missing.erase("burst");
  };
  const auto name = [&](const YamlNode& inner) {
    spec.name = reader.text(inner, "a name");
    missing.erase("name");
  };
  std::optional<bool> charges;
  Reader::Fields fields{
      {"name", name},
      {"rate", limit_rate(reader, spec, missing)},
      {"burst", burst},
      {"per", reader.choice(spec.per_key, {{"key", true}})},
      {"mode",
       reader.choice(mode, {{"shared", bucket::Mode::kShared}, {"strict", bucket::Mode::kStrict}})},
      {"spread", spread(reader, spec)},
      {"bucket", reader.section("max: 100", bucket)},
      {"lend", reader.section("enabled: false", lend)},
      {"fairness", stating(fairness(reader, spec), spec.fairness, spec.stated.fairness)},
      {"priorities", priorities(reader, spec)},
      {"window", window(reader, spec, has_window)},
      {"time_zone", start.time_zone()},
      {"starts_on", start.starts_on()},
      {"queue", reader.section("max_wait: 5s", queue)},
      {"on_isolated", [](const YamlNode& /*skipped*/) {}},
      {"overdraft", reader.choice(charges, {{"free", false}, {"charge", true}})},
      {"notify_at", notify_at_field(reader, spec)},
      {"in_flight", reader.count(spec.in_flight, 1, bucket::kInFlightMax)},
      {"max_pause", reader.duration(spec.max_pause)},
      {"hold", reader.duration(spec.hold)},
      {"adapt", adapt(reader, spec.adapt)},
      {"ban", ban_field(reader, spec.ban)}};
  for (const bucket::SimpleField& field : bucket::simple_fields()) {
    fields.emplace(field.name, simple_field(reader, field, spec));
  }
  TermsNodes terms;
  add_terms_fields(terms, fields);
  const bool known = reader.map(node, "name: api", fields);
  if (has_window && !spec.has_windows()) {
    return spec;  // the other mistakes would follow from the unreadable window
  }
  read_terms(reader, terms, reader.options(), spec);
  start.read(reader, spec);
  if (spec.has_windows()) {
    read_quota(reader, node, missing.erase("rate") > 0, spec);
  }
  spec.charges = charges == true;
  spec.frees = charges == false && spec.has_tokens();
  spec.mode = mode ? *mode : bucket::default_mode(spec);
  if (known) {
    check_complete(reader, node, spec, std::move(missing));
  }
  return spec;
}

// Checks between fields, which make sense only if each field was read.
base::Status check_limit(LimitSpec& spec, const TermsOptions& options) {
  if (spec.tunes_shares() && bucket::spreads_on_request(spec)) {
    spec.spread = bucket::Spread::kYes;
  }
  spec.forget_unused();  // only now: the same file must keep its limit spread
  const auto status = bucket::validate(spec);
  return status && !options.allow_missing_plans ? bucket::meaningful(spec) : status;
}

void read_document(Reader& reader, const YamlNode& root, std::set<std::string>& names,
                   std::vector<LimitSpec>& specs) {
  std::span<const YamlNode> list;
  reader.subject("");
  reader.map(root, "limits: [...]", {{"limits", reader.list(list)}});
  for (const YamlNode& node : list) {
    if (reader.mistakes().full()) {
      return;
    }
    const std::size_t before = reader.mistakes().count();
    LimitSpec spec = read_one(reader, node);
    if (!spec.name.empty() && !names.insert(spec.name).second) {
      reader.fail(node, "another limit has the same name");
    }
    if (reader.mistakes().count() > before) {
      continue;
    }
    if (const auto status = check_limit(spec, reader.options()); !status) {
      reader.fail(node, status.error().message);
    }
    specs.push_back(std::move(spec));
  }
}

base::Result<std::vector<LimitSpec>> read_all_limits(std::string_view text,
                                                     const std::string& source,
                                                     const TermsOptions& options) {
  Reader reader(options);
  const auto file =
      parse_yaml(text, source, {.counted = "limits", .most = node::kDeclaredLimitsMax});
  if (!file) {
    return file.error();
  }
  std::vector<LimitSpec> specs;
  std::set<std::string> names;
  for (const YamlNode& root : file->documents) {
    read_document(reader, root, names, specs);
  }
  if (reader.mistakes().count() > 0) {
    return reader.mistakes().error(source);
  }
  if (specs.size() > node::kDeclaredLimitsMax) {  // through aliases
    return Error{source + ": expected at most " + std::to_string(node::kDeclaredLimitsMax) +
                 " limits"};
  }
  return specs;
}

}  // namespace

base::Result<bucket::DeclaredRate> read_rate(std::string_view text) {
  const auto written = base::parse_rate(text);
  if (!written) {
    return written.error();
  }
  if (written->amount == Tokens{}) {
    return bucket::DeclaredRate{.amount = {}, .period = base::seconds(1)};
  }
  const auto rounded =
      std::chrono::floor<std::chrono::microseconds>(written->period + base::Duration(500));
  const bucket::DeclaredRate rate{.amount = written->amount, .period = rounded};
  if (base::Rate::of(rate.amount, rate.period).nano_per_second() == base::Rate::kMaxNano) {
    return base::expected_error("at most 4.6e9 tokens per second", text);
  }
  return rate;
}

base::Result<bucket::KeyTerms> key_terms(const WrittenTerms& written, bucket::Window window) {
  const bool quota = window != bucket::Window::kNone;
  const bool has_amounts = written.rate || written.burst || written.in_flight > 0;
  const bool has_plan = !written.plan.empty();
  if (has_plan ? has_amounts || written.exempt : has_amounts && written.exempt) {
    return Error{std::string(has_plan ? "plan" : "exempt") + ": expected no other terms beside it"};
  }
  bucket::KeyTerms terms{.rate = written.rate.value_or(bucket::DeclaredRate()),
                         .burst = written.burst.value_or(Tokens{}),
                         .in_flight = written.in_flight,
                         .exempt = written.exempt,
                         .plan = written.plan,
                         .overage = written.overage};
  const auto start = read_key_start(written.starts_on, written.time_zone, window);
  if (!start) {
    return start.error();
  }
  terms.start.set(*start);
  if (written.rate && written.rate->amount == Tokens{}) {
    if (quota && terms.burst > Tokens{}) {
      return Error{
          "rate 0 with a burst is ambiguous: give only the burst for a quota, or only rate 0 to "
          "block the key"};
    }
    terms.burst = {};
  } else if (quota && written.burst && !written.rate) {
    // A quota of 0 blocks the key.
    const bool blocks = terms.burst == Tokens{};
    terms.rate = {.amount = terms.burst,
                  .period = blocks ? base::seconds(1) : bucket::usual_length(window)};
  } else if (!quota && written.rate && !written.burst) {
    terms.burst = default_burst(*written.rate);
  } else if (written.rate ? !written.burst : written.burst || terms.sets_rate()) {
    return Error{quota ? "expected burst, which is the key's quota, or `rate: 0`, or in_flight, "
                         "a plan or exempt"
                       : "expected a rate, or in_flight, a plan or exempt"};
  }
  const auto status = bucket::validate(terms);
  return status ? base::Result<bucket::KeyTerms>(terms) : status.error();
}

base::Result<std::vector<LimitSpec>> read_limits(std::string_view text, const std::string& source) {
  return read_all_limits(text, source, {});
}

base::Result<std::vector<LimitSpec>> read_served_limits(std::string_view text,
                                                        const std::string& source) {
  return read_all_limits(text, source, {.allow_missing_plans = true});
}

}  // namespace brigade::api
