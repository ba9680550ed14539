#include "api/http/key_warnings.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <variant>

#include <asio/ip/address.hpp>

#include "api/http/check_options.h"
#include "api/http/http_message.h"
#include "api/http/json_limits.h"
#include "api/http/visitor_keys.h"
#include "api/limit_names.h"
#include "base/one_of.h"
#include "base/overloaded.h"
#include "bucket/limit_defaults.h"
#include "bucket/limit_kind.h"

namespace brigade::api {
namespace {

using Doubt = std::optional<std::string>;

constexpr std::size_t kWarningsMax = 10;
constexpr const char* kNoRanges =
    "keys are compared as text, not as ranges, lists or patterns; name each key, or give the limit "
    "a `match` with a range or a prefix";
constexpr const char* kCarriesIpv4 =
    "/v1/check counts each address of this network by the IPv4 address that it carries";

// ---- addresses ----

bool read_digits(std::string_view text, unsigned& number) {
  const auto [parsed, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc{} && parsed == text.data() + text.size();
}

// "192.000.002.008" becomes "192.0.2.8"; other texts stay.
std::string without_leading_zeros(std::string_view text) {
  std::string plain;
  for (std::string_view rest = text; !rest.empty();) {
    unsigned number = 0;
    if (!read_digits(take_item(rest, '.'), number)) {
      return std::string(text);
    }
    plain += (plain.empty() ? "" : ".") + std::to_string(number);
  }
  return plain;
}

// An address as people write it: in any case, with brackets, a port or blanks around it.
std::optional<asio::ip::address> written_address(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  const std::size_t colon = text.rfind(':');
  unsigned port = 0;
  if (colon != std::string_view::npos && colon > 0 && read_digits(text.substr(colon + 1), port) &&
      (text.find(':') == colon || text[colon - 1] == ']')) {
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) {
    text = text.substr(1, text.size() - 2);
  }
  asio::error_code error;
  auto address = asio::ip::make_address(without_leading_zeros(text), error);
  if (!error && address.is_v6() && address.to_v6().is_v4_mapped()) {
    address = asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
  }
  return error ? std::nullopt : std::optional(address);
}

// A key that begins with an address.
struct Written {
  asio::ip::address address;
  unsigned bits = 0;  // how many of them the addresses that it stands for share; 0 for a list
};
std::optional<Written> written_addresses(std::string_view key) {
  const std::size_t end = std::min(key.find_first_of("/-,"), key.size());
  const auto address = written_address(key.substr(0, end));
  if (!address) {
    return std::nullopt;
  }
  Written written{.address = *address, .bits = address->is_v4() ? 32U : 128U};
  if (end == key.size()) {
    return written;
  }
  std::string_view rest = key.substr(end + 1);
  if (key[end] == '/') {
    return read_digits(rest, written.bits) ? std::optional(written) : std::nullopt;
  }
  written.bits = 0;
  return written_address(take_item(rest)) ? std::optional(written) : std::nullopt;
}

// Far cheaper than reading it: a file may have 100,000 keys.
bool may_be_address(std::string_view key) {
  const std::string_view head = key.substr(0, key.find_first_of("/-,%"));
  return head.find_first_not_of("0123456789abcdefABCDEF.:[] \t\r\n") == std::string_view::npos &&
         head.find_first_of(".:") != std::string_view::npos;
}

// ---- keys of /v1/check ----

Doubt doubt_of_check(std::string_view key) {
  const bool is_like_address = may_be_address(key);
  if (is_like_address && is_address_key(key)) {
    return std::nullopt;
  }
  if (const auto written = is_like_address ? written_addresses(key) : std::nullopt) {
    std::string used;
    if (written->bits < (written->address.is_v4() ? 32U : 64U) ||
        !address_key(written->address.to_string(), used)) {
      return kNoRanges;
    }
    if (written->address.is_v6() && written->bits < 128 && !used.ends_with("/64")) {
      return kCarriesIpv4;
    }
    return "/v1/check counts this address under the key " + used +
           "; use that key for visitors of a proxy";
  }
  std::string_view secret = key;
  const std::string_view scheme = take_item(secret, ' ');
  if (!secret.empty() && (same_letters(scheme, "bearer") || same_letters(scheme, "basic"))) {
    return "/v1/check counts this Authorization under the key " + secret_key(key) +
           "; use that key for visitors of a proxy";
  }
  if (key.starts_with(' ') || key.ends_with(' ')) {
    return "/v1/check removes the blanks around a key";
  }
  return !key.contains('*') ? Doubt() : Doubt(kNoRanges);
}

// ---- keys of Envoy's rules ----

// "envoy/shop/tier/plan:pro/buyer" has the open levels tier and buyer. A name that ends with a hash
// does not tell its levels.
std::vector<std::string> levels_in_name(std::string_view name) {
  constexpr std::size_t kHashDigits = 12;
  const std::size_t dot = name.find_last_not_of("0123456789abcdef");
  std::vector<std::string> levels;
  if (name[dot] == '.' && name.size() - dot - 1 == kHashDigits) {
    return levels;
  }
  name.remove_prefix(kEnvoyLimitPrefix.size());
  take_item(name, '/');  // the domain
  while (!name.empty()) {
    if (const std::string_view level = take_item(name, '/'); !level.contains(':')) {
      levels.emplace_back(level);
    }
  }
  return levels;
}

// The values of "4:free5:trudy"; none when the key has another form.
std::vector<std::string_view> joined_values(std::string_view key) {
  std::vector<std::string_view> values;
  while (!key.empty()) {
    const std::size_t colon = key.find(':');
    unsigned size = 0;
    if (colon == std::string_view::npos || !read_digits(key.substr(0, colon), size) ||
        (key.front() == '0' && colon > 1) || size > key.size() - colon - 1) {
      return {};
    }
    values.push_back(key.substr(colon + 1, size));
    key.remove_prefix(colon + 1 + size);
  }
  return values;
}

Doubt wrong_form(std::string_view key, const std::vector<std::string>& levels) {
  if (levels.size() < 2 || joined_values(key).size() == levels.size()) {
    return std::nullopt;
  }
  std::string names;
  std::string values;
  std::string example;
  for (const std::string& level : levels) {
    const std::string value = &level == &levels.back() ? std::string(key) : "abc";
    const char* const separator = names.empty() ? "" : ", ";
    names.append(separator).append(level);
    values.append(separator).append(level).append("=").append(value);
    example.append(std::to_string(value.size())).append(":").append(value);
  }
  return "Envoy's rule has a bucket for each combination of " + names +
         ", and its key has each value behind its length in bytes: " + example + " for " + values +
         "; `brigade refused` lists such keys";
}

Doubt doubt_of_value(std::string_view value, std::string_view level) {
  const auto written = written_addresses(value);
  if (!written) {
    return !value.contains('*') ? Doubt() : Doubt(kNoRanges);
  }
  const std::string used = written->address.to_string();
  if (level == "masked_remote_address") {
    return value == used + "/" + std::to_string(written->bits)
               ? Doubt()
               : Doubt("Envoy sends a network for masked_remote_address, such as 192.0.2.0/24");
  }
  if (written->bits < (written->address.is_v4() ? 32U : 128U)) {
    return kNoRanges;
  }
  return value == used ? Doubt() : Doubt("Envoy writes this address as " + used);
}

Doubt doubt_of_rule(std::string_view key, const std::vector<std::string>& levels) {
  if (levels.size() < 2) {
    return doubt_of_value(key, levels.empty() ? std::string_view() : levels.front());
  }
  Doubt doubt = wrong_form(key, levels);
  const std::vector<std::string_view> values = joined_values(key);
  for (std::size_t i = 0; i < levels.size() && !doubt; ++i) {
    doubt = doubt_of_value(values[i], levels[i]);
  }
  return doubt;
}

// ---- patterns ----

Doubt doubt_of_ipv6_range(const bucket::AddressRange& range) {
  const base::UnsignedWide end =
      range.bits() | (range.length < 128 ? ~base::UnsignedWide{0} >> range.length : 0);
  const auto visitor_at = [](base::UnsignedWide bits) {
    return bucket::visitor_of({.v6 = true,
                               .high = static_cast<std::uint64_t>(bits >> 64U),
                               .low = static_cast<std::uint64_t>(bits),
                               .length = 128});
  };
  const bucket::AddressRange first = visitor_at(range.bits());
  // 2001::/16 begins with Teredo's addresses, but most of it is ordinary.
  if (!first.v6 && (range.length >= 32 || !visitor_at(end).v6)) {
    return std::string("matches no visitor: ") + kCarriesIpv4;
  }
  if (range.length > 64 && first.length == 64) {
    return "matches no visitor of /v1/check, which counts IPv6 addresses by their /64 network";
  }
  return std::nullopt;
}

Doubt doubt_of_pattern(const bucket::Pattern& pattern) {
  if (pattern.range.v6) {
    return doubt_of_ipv6_range(pattern.range);
  }
  if (pattern.prefix.ends_with('*')) {
    return "matches only keys that contain this `*`: a prefix needs none";
  }
  const bool is_network =
      pattern.prefix.contains('/') && bucket::address_of(pattern.prefix).has_value();
  return is_network ? Doubt("is compared as text: write `range` for a network") : Doubt();
}

// ---- requests ----

Doubt doubt_about_queue(const bucket::LimitSpec& limit) {
  return limit.queue != bucket::QueueSpec() && limit.queue.max_wait == base::Duration::zero()
             ? Doubt("without `queue.max_wait`: no request waits")
             : Doubt();
}

std::vector<std::string> setting_warnings(std::span<const bucket::LimitSpec> limits) {
  constexpr std::size_t kSettingsMax = 10;
  std::vector<std::string> all;
  for (const bucket::LimitSpec& limit : limits) {
    if (const Doubt doubt = doubt_about_queue(limit)) {
      all.push_back(limit.name + ": `queue.max_waiting` has no effect " + *doubt);
    }
    if (const std::string field = bucket::field_against_strict(limit); !field.empty()) {
      all.push_back(limit.name + ": this quota cannot be strict with " + field +
                    ", so a crash can take 0.5 % of " +
                    (limit.per_key ? "each key's quota" : "it"));
    }
    if (bucket::kind_of(limit) == bucket::LimitKind::kSpread &&
        !bucket::fills_within(limit, bucket::kSpreadSeconds)) {
      all.push_back(limit.name +
                    ": this limit is spread and takes over 2 minutes to fill, so the tokens that "
                    "a crashed node held come back slowly");
    }
  }
  if (const std::size_t count = all.size(); count > kSettingsMax) {
    all.resize(kSettingsMax);
    all.push_back(std::to_string(count - kSettingsMax) + " more doubtful settings are not listed");
  }
  return all;
}

std::string stray_rate_warning(const std::string& limit, const std::string& whose,
                               const bucket::KeyTerms& terms, bucket::Window window) {
  bucket::LimitSpec quota;
  quota.window = window;
  quota.set_quota(terms.burst);
  return limit + ": the rate " + rate_text(terms.rate) + " of " + whose +
         " has no effect with `window`: its burst is its quota, " + rate_text(quota);
}

void add_stray_rates(std::span<const bucket::LimitSpec> limits, std::vector<std::string>& out) {
  std::size_t count = 0;
  for (const bucket::LimitSpec& limit : limits) {
    const auto review = [&](const bucket::KeyTerms& terms, const auto& whose) {
      if (has_stray_rate(terms, limit.window) && ++count <= kWarningsMax) {
        out.push_back(stray_rate_warning(limit.name, whose(), terms, limit.window));
      }
    };
    for (const bucket::Plan& plan : limit.plans.list()) {
      review(plan.terms, [&] { return "the plan " + plan.name; });
    }
    for (const bucket::Pattern& pattern : limit.match.list()) {
      review(limit.match.terms_of(pattern), [&] { return "the " + pattern.text(); });
    }
    for (const bucket::NamedKeyTerms& one : limit.keys) {
      review(one.terms, [&] { return "the key " + one.key; });
    }
  }
  if (count > kWarningsMax) {
    out.push_back(std::to_string(count - kWarningsMax) + " more such rates are not listed");
  }
}

class KeyWarnings {
 public:
  explicit KeyWarnings(const OpenLevels& levels) : levels_(levels) {}

  void review(const std::string& limit, const std::string& key) {
    if (key.empty()) {
      return;
    }
    const Doubt doubt = limit.starts_with(kEnvoyLimitPrefix) ? doubt_of_rule(key, levels_of(limit))
                                                             : doubt_of_check(key);
    if (doubt && ++count_ <= kWarningsMax) {
      warnings_.push_back((limit.empty() ? "" : limit + ": ") + "the key " + key +
                          " matches only clients that send exactly this text: " + *doubt);
    }
  }

  void review_patterns(const bucket::LimitSpec& limit) {
    for (const bucket::Pattern& one : limit.match.list()) {
      if (const Doubt doubt = doubt_of_pattern(one); doubt && ++count_ <= kWarningsMax) {
        warnings_.push_back(limit.name + ": the " + one.text() + " " + *doubt);
      }
    }
  }

  std::vector<std::string> take() {
    if (count_ > kWarningsMax) {
      warnings_.push_back("and " + std::to_string(count_ - kWarningsMax) + " more such keys");
    }
    return std::move(warnings_);
  }

 private:
  [[nodiscard]] std::vector<std::string> levels_of(const std::string& limit) const {
    std::vector<std::string> known = levels_ ? levels_(limit) : std::vector<std::string>();
    return known.empty() ? levels_in_name(limit) : known;
  }

  const OpenLevels& levels_;
  std::vector<std::string> warnings_;
  std::size_t count_ = 0;
};

// The keys that a request declares, sets, resets or asks about.
struct NamedKeys {
  std::span<const bucket::LimitSpec> declared = {};
  std::optional<std::pair<std::string, std::string>> changed = {};  // a limit and a key
  std::optional<std::pair<std::string, std::string>> asked = {};
};

// Clearing needs no check: it fails when nothing is set.
NamedKeys keys_named_by(const node::AdminRequest& request) {
  const base::Overloaded named{
      [](const node::PutLimits& put) { return NamedKeys{.declared = put.limits}; },
      [](const node::PutOverride& put) {
        return NamedKeys{.changed = std::pair(put.override_.limit, put.override_.key)};
      },
      [](const base::OneOf<node::ResetBucket, node::AddCredit> auto& one) {
        return NamedKeys{.changed = std::pair(one.limit, one.key)};
      },
      [](const node::Explain& explain) {
        return NamedKeys{.asked = std::pair(explain.limit, explain.key)};
      },
      [](const node::ListBans& list) {
        return NamedKeys{.asked = std::pair(list.query.limit, list.query.key)};
      },
      [](const base::OneOf<node::GetStatus, node::DeleteLimit, node::DeleteOverride,
                           node::ListOverrides, node::ListRefused, node::ListUsage,
                           node::ListNotices, node::Transfer, node::Drain, node::Leave,
                           node::Remove, node::RecoverShard, node::ReadBackup, node::RestoreBackup,
                           node::ListPlans, node::SetPlans, node::ForgetKey> auto&) {
        return NamedKeys{};
      }};
  return std::visit(named, request);
}

}  // namespace

std::optional<std::string> key_error(const node::AdminRequest& request, const OpenLevels& levels) {
  const auto named = keys_named_by(request).changed;
  if (!named || named->second.empty() || !levels) {
    return std::nullopt;
  }
  const auto& [limit, key] = *named;
  const Doubt wrong = wrong_form(key, levels(limit));
  return wrong ? Doubt(limit + ": the key " + key + " matches nobody: " + *wrong) : Doubt();
}

std::vector<std::string> key_warnings(const node::AdminRequest& request, const OpenLevels& levels) {
  if (const auto* plans = std::get_if<node::SetPlans>(&request)) {
    return key_warnings(plans->keys, levels);
  }
  const NamedKeys named = keys_named_by(request);
  const auto& one = named.changed ? named.changed : named.asked;
  if (!one) {
    return key_warnings(named.declared, levels);
  }
  KeyWarnings warnings(levels);
  warnings.review(one->first, one->second);
  std::vector<std::string> all = warnings.take();
  if (const auto* put = std::get_if<node::PutOverride>(&request)) {
    const node::Override& set = put->override_;
    if (set.rule.terms && has_stray_rate(*set.rule.terms, set.window)) {
      all.push_back(
          stray_rate_warning(set.limit, "the key " + set.key, *set.rule.terms, set.window));
    }
  }
  return all;
}

std::vector<std::string> key_warnings(std::span<const bucket::LimitSpec> limits,
                                      const OpenLevels& levels) {
  KeyWarnings warnings(levels);
  for (const bucket::LimitSpec& limit : limits) {
    for (const bucket::NamedKeyTerms& one : limit.keys) {
      warnings.review(limit.name, one.key);
    }
    warnings.review_patterns(limit);
  }
  std::vector<std::string> all = warnings.take();
  std::ranges::move(setting_warnings(limits), std::back_inserter(all));
  add_stray_rates(limits, all);
  return all;
}

std::vector<std::string> key_warnings(std::span<const node::Override> overrides,
                                      const OpenLevels& levels) {
  KeyWarnings warnings(levels);
  for (const node::Override& one : overrides) {
    warnings.review(one.limit, one.key);
  }
  return warnings.take();
}

}  // namespace brigade::api
