#include "recording/client_keys.h"

#include <algorithm>

#include "bucket/address_key.h"
#include "recording/access_log.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

bool is_ip_address(std::string_view text) {
  return bucket::address_of(text).has_value();
}

// The address before a last colon and digits; empty if the text has another form.
std::string_view before_port(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  const bool has_port = colon != std::string_view::npos && colon + 1 < text.size() &&
                        std::ranges::all_of(text.substr(colon + 1), is_digit) &&
                        is_ip_address(text.substr(0, colon));
  return has_port ? text.substr(0, colon) : std::string_view();
}

bool has_prefix(const ReadOptions& options) {
  const bucket::VisitorPrefixes usual;
  return options.prefixes.ipv4 != usual.ipv4 || options.prefixes.ipv6 != usual.ipv6;
}

}  // namespace

ClientKeys::ClientKeys(const ReadOptions& options, const Layout::Traits& traits)
    : wanted_(options.addresses == AddressKeys::kByField && has_prefix(options)
                  ? AddressKeys::kVisitor
                  : options.addresses),
      proxies_(options.proxies),
      prefixes_(options.prefixes),
      is_address_field_(traits.has_address_keys),
      // A field `key` has what a program sent, and so has the second column of a plain trace.
      is_literal_(wanted_ == AddressKeys::kByField
                      ? name_stem(traits.names.key) == "key" ||
                            (options.key_field.empty() && position_in(traits.names.key))
                      : wanted_ == AddressKeys::kLiteral),
      expects_addresses_(is_address_field_ && options.key_field.empty()) {}

void ClientKeys::observe(std::string_view text) {
  const bool may_have_port = !before_port(text).empty();
  if (may_have_port != is_ip_address(text)) {
    (may_have_port ? has_seen_port_ : has_seen_no_port_) = true;
  }
}

// Load balancers write IPv6 without brackets: 2001:db8::7:443 has a port if all others have one.
std::string_view ClientKeys::address_in(std::string_view text) {
  const std::string_view client = client_address(text);
  if (const std::string_view bare = client == text ? before_port(text) : std::string_view();
      !bare.empty() && ((has_seen_port_ && !has_seen_no_port_) || !is_ip_address(text))) {
    return bare;
  }
  lists_ += client != text && text.contains(',') ? 1U : 0U;
  return client;
}

std::string_view ClientKeys::key_of(std::string_view text) {
  text = proxies_ ? proxies_->visitor_in(text) : text;
  text = is_address_field_ ? address_in(text) : text;
  if (expects_addresses_ && text != kNoClient && !text.empty()) {
    has_seen_address_ = has_seen_address_ || is_ip_address(text);
    if (first_client_.empty()) {
      first_client_ = text;
    }
    of_first_client_ += text == first_client_ ? 1U : 0U;
    has_second_client_ = has_second_client_ || text != first_client_;
  }
  const bool is_ipv6 = text.find(':') != text.rfind(':');
  if ((!is_ipv6 && prefixes_.ipv4 == 32) || !bucket::address_key(text, key_, prefixes_) ||
      key_ == text) {
    return text;
  }
  if (is_ipv6 && first_ipv6_.empty()) {
    first_ipv6_ = text;
  }
  return is_literal_ ? text : std::string_view(key_);
}

std::vector<std::string> ClientKeys::doubts() const {
  std::vector<std::string> all;
  if (std::string key;
      wanted_ == AddressKeys::kByField && bucket::address_key(first_ipv6_, key, prefixes_)) {
    const std::string example = excerpt(first_ipv6_) + " as " + key;
    all.push_back(is_literal_ ? "keys are used as written, but /v1/check counts " + example +
                                    "; --addresses visitor does the same"
                              : "IPv6 addresses are counted as by /v1/check, such as " + example +
                                    "; --addresses literal keeps them apart");
  }
  if (lists_ > 0) {
    all.push_back(std::to_string(lists_) + (lists_ == 1 ? " request names" : " requests name") +
                  " several addresses: the first is the key, but /v1/check counts the last; "
                  "--proxies 1 does the same");
  }
  constexpr std::size_t kTooManyForChance = 5;
  if (!has_seen_address_ && !first_client_.empty()) {
    all.push_back("no client is an IP address: the first is " + excerpt(first_client_) +
                  "; --key-field chooses another field");
  } else if (!has_second_client_ && of_first_client_ >= kTooManyForChance) {
    all.push_back("the only client is " + excerpt(first_client_) +
                  ", which may be a proxy or the server itself; --key-field chooses another field");
  }
  return all;
}

}  // namespace brigade::recording
