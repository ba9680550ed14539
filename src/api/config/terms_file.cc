#include "api/config/terms_file.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/config/limits_file.h"
#include "base/value_text.h"
#include "bucket/key_policy.h"

namespace brigade::api {
namespace {

class TermsReader {
 public:
  TermsReader(YamlFields& reader, const TermsOptions& options, bucket::LimitSpec& spec)
      : reader_(reader), options_(options), spec_(spec) {}

  void read_plans(const YamlNode& node) {
    std::vector<bucket::Plan> plans;
    for (auto& [name, terms] : named_terms(node, "a plan's name", "gold", false)) {
      plans.push_back({.name = name, .terms = std::move(terms)});
    }
    spec_.plans = bucket::Plans(std::move(plans));
  }

  // In the order of the keys, as they are shown.
  void read_keys(const YamlNode& node) {
    auto all = named_terms(node, "a key", "key", true);
    spec_.keys.reserve(all.size());
    for (auto& [key, terms] : all) {
      spec_.keys.push_back({.key = key, .terms = std::move(terms)});
    }
  }

  void read_match(const YamlNode& node, std::uint32_t part) {
    if (!node.is_list() && !node.is_nothing()) {
      reader_.expected(node, "a list such as [{range: 10.0.0.0/8, exempt: true}]");
    }
    std::vector<bucket::Pattern> patterns;
    std::vector<bucket::KeyTerms> groups;
    std::set<std::pair<std::string, bucket::AddressRange>> seen;
    for (const YamlNode& item : node.items()) {
      if (reader_.mistakes().full()) {
        return;
      }
      auto entry = read_pattern(item);
      if (!entry) {
        continue;
      }
      auto& [pattern, terms] = *entry;
      if (!seen.emplace(pattern.prefix, pattern.range).second) {
        reader_.fail(item, pattern.text() + " is given twice");
      }
      pattern.group = static_cast<std::uint32_t>(groups.size());
      patterns.push_back(std::move(pattern));
      groups.push_back(std::move(terms));
    }
    spec_.match = bucket::Patterns(std::move(patterns), groups, part);
  }

 private:
  std::map<std::string, bucket::KeyTerms> named_terms(const YamlNode& node, const char* what,
                                                      const std::string& example, bool of_keys) {
    if (!node.is_map() && !node.is_nothing()) {
      reader_.expected(node, example + ": {rate: 100/s, burst: 100}");
    }
    std::map<std::string, bucket::KeyTerms> all;
    for (const YamlEntry& entry : node.entries()) {
      if (reader_.mistakes().full()) {
        break;
      }
      const std::string name = reader_.text(entry.key, what);
      const auto [one, fresh] = all.try_emplace(name);
      if (!fresh) {
        reader_.fail(entry.key, describe(entry.key) + " is given twice");
      }
      bucket::KeyTerms& terms = one->second;
      reader_.within(name, [&] { terms = read_entry(entry.value, of_keys); });
    }
    return all;
  }

  // A key may name its plan in place of the fields.
  bucket::KeyTerms read_entry(const YamlNode& node, bool of_key) {
    WrittenTerms written;
    const std::size_t before = reader_.mistakes().count();
    if (of_key && node.is_text() && !node.text().empty()) {
      written.plan = node.text();
    } else {
      YamlFields::Fields fields = fields_of(written, of_key);
      if (of_key) {
        fields["starts_on"] = [&](const YamlNode& day) {
          written.starts_on = reader_.text(day, "a day");
        };
        fields["time_zone"] = [&](const YamlNode& zone) {
          written.time_zone = reader_.text(zone, "a time zone");
        };
      }
      reader_.map(node, "rate: 100/s", fields);
    }
    return reader_.mistakes().count() > before
               ? bucket::KeyTerms()
               : terms_of(node, written, options_.allow_missing_plans);
  }

  std::optional<std::pair<bucket::Pattern, bucket::KeyTerms>> read_pattern(const YamlNode& node) {
    WrittenTerms written;
    std::optional<bucket::AddressRange> range;
    std::optional<std::string> prefix;
    YamlFields::Fields fields = fields_of(written, true);
    fields["range"] = reader_.parsed(range, "an address range", bucket::parse_range);
    fields["prefix"] = reader_.parsed(prefix, "the beginning of keys", read_prefix);
    const std::size_t before = reader_.mistakes().count();
    reader_.map(node, "range: 10.0.0.0/8", fields);
    if (reader_.mistakes().count() > before) {
      return std::nullopt;
    }
    if (range.has_value() == prefix.has_value()) {
      reader_.fail(node, "expected either range or prefix");
      return std::nullopt;
    }
    return std::pair(bucket::Pattern{.prefix = prefix.value_or(""),
                                     .range = range.value_or(bucket::AddressRange())},
                     terms_of(node, written, false));
  }

  static base::Result<std::string> read_prefix(std::string_view text) {
    if (text.empty() || text.size() > bucket::kKeyMax) {
      return base::Error{"expected 1 to 1024 bytes"};
    }
    return std::string(text);
  }

  YamlFields::Fields fields_of(WrittenTerms& written, bool with_plan) {
    const auto slots = [](std::string_view text) {
      return base::parse_whole(text, 1, bucket::kInFlightMax);
    };
    YamlFields::Fields fields{
        {"rate", reader_.parsed(written.rate, "a rate", read_rate)},
        {"burst", reader_.parsed(written.burst, "a number of tokens", base::parse_tokens)},
        {"in_flight", reader_.parsed(written.in_flight, "a whole number", slots)},
        {"exempt", reader_.flag(written.exempt)}};
    if (with_plan) {
      fields["plan"] = [&](const YamlNode& node) {
        written.plan = reader_.text(node, "a plan's name");
      };
    } else {
      fields["overage"] = reader_.parsed(written.overage, "a number of tokens", base::parse_tokens);
    }
    return fields;
  }

  bucket::KeyTerms terms_of(const YamlNode& node, const WrittenTerms& written,
                            bool allow_missing_plan) {
    const auto terms = key_terms(written, spec_.window);
    if (!terms) {
      reader_.fail(node, terms.error().message);
      return {};
    }
    if (!allow_missing_plan && bucket::resolve(*terms, spec_) == nullptr) {
      reader_.fail(node, bucket::check_terms(*terms, spec_).error().message);
    }
    return *terms;
  }

  YamlFields& reader_;
  TermsOptions options_;
  bucket::LimitSpec& spec_;
};

}  // namespace

void read_terms(YamlFields& reader, const TermsNodes& nodes, const TermsOptions& options,
                bucket::LimitSpec& spec) {
  TermsReader terms(reader, options, spec);
  if (nodes.plans != nullptr) {
    reader.within("plans", [&] { terms.read_plans(*nodes.plans); });
  }
  if (nodes.keys != nullptr) {
    reader.within("keys", [&] { terms.read_keys(*nodes.keys); });
  }
  std::uint32_t part = options.default_part;
  if (nodes.match_part != nullptr) {
    reader.within("match_part", [&] {
      reader.parsed(part, "a whole number", [](std::string_view text) {
        return base::parse_whole(text, 1, bucket::kKeyPartsMax);
      })(*nodes.match_part);
      if (nodes.match == nullptr || nodes.match->items().empty()) {
        reader.fail(*nodes.match_part, "expected only with `match`");
      }
    });
  }
  if (nodes.match != nullptr) {
    reader.within("match", [&] { terms.read_match(*nodes.match, part); });
  }
}

}  // namespace brigade::api
