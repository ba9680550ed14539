#include "cli/webhook.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <sstream>
#include <utility>

#include "api/config/input_file.h"
#include "base/base64.h"
#include "base/number.h"
#include "base/printable.h"
#include "base/value_text.h"
#include "cli/answer_text.h"
#include "cli/flags.h"
#include "cli/webhook_url.h"
#include "host/clock.h"
#include "recording/date_text.h"
#include "secure/crypto.h"

namespace brigade::cli {
namespace {

// Those that are not empty, without blanks at their ends.
base::Result<std::vector<std::string>> filled_lines(const std::string& file) {
  constexpr std::size_t kMaxMib = 1;
  auto bytes = api::read_input_file(file, kMaxMib);
  if (!bytes) {
    return bytes.error();
  }
  std::vector<std::string> lines;
  std::istringstream text(std::move(bytes).value());
  for (std::string line; std::getline(text, line);) {
    if (const std::string_view filled = base::trim_blanks(line); !filled.empty()) {
      lines.emplace_back(filled);
    }
  }
  return lines;
}

bool is_comment(const std::string& line) {
  return line.starts_with('#');
}

// Retry-After has seconds or a date. The receiver's own Date makes up for a wrong clock.
base::Duration retry_after_of(const HttpReply& reply) {
  constexpr base::Duration kLongest = base::seconds(86'400);
  const std::string text = reply.header("retry-after");
  if (const auto count = base::read_number(text)) {
    const std::chrono::duration<double> wait(std::max(0.0, *count));
    return wait < kLongest ? std::chrono::ceil<base::Duration>(wait) : kLongest;
  }
  const auto until = recording::parse_date(text);
  const auto sent = recording::parse_date(reply.header("date"));
  const base::Duration now = std::max<base::Duration>(
      base::Duration::zero(),
      sent ? sent->since_epoch : base::milliseconds(host::Clock::wall_ms()));
  return until && until->since_epoch > now ? std::min(until->since_epoch - now, kLongest)
                                           : base::Duration::zero();
}

WebhookAnswer::Kind kind_of_status(int status) {
  using Kind = WebhookAnswer::Kind;
  // These ask for a proxy's password, or for a later try.
  const bool is_general = status == 407 || status == 408 || status == 425 || status == 429;
  return status / 100 == 2                  ? Kind::kAccepted
         : status / 100 == 4 && !is_general ? Kind::kRejected
         : status == 500                    ? Kind::kFailed
                                            : Kind::kUnavailable;
}

// A receiver may repeat the URL, whose query or long path can be a secret.
std::string without_secrets(std::string text, std::string_view target) {
  constexpr std::size_t kLongPath = 24;
  const std::string_view path = target.substr(0, target.find('?'));
  for (const std::string_view secret :
       {target.substr(path.size()), path.size() >= kLongPath ? path : std::string_view()}) {
    for (std::size_t at = text.find(secret); secret.size() > 1 && at != std::string::npos;
         at = text.find(secret, at + 1)) {
      text.replace(at + 1, secret.size() - 1, "...");
    }
  }
  return text;
}

std::string reply_text(const HttpReply& reply, std::string_view target) {
  constexpr std::size_t kShownMax = 200;
  const auto shown = [&](std::string_view text) {
    return base::escaped(base::shortened(without_secrets(std::string(text), target), kShownMax));
  };
  const std::string status = "answered " + std::to_string(reply.status);
  if (const std::string location = reply.header("location");
      reply.status / 100 == 3 && !location.empty()) {
    return status + " with Location " + shown(location) +
           " (no redirect is followed: change --post)";
  }
  const std::string_view body = base::trim_blanks(reply.body);
  const bool is_page = body.starts_with('<');
  return body.empty() || is_page ? status : status + " (" + shown(body) + ")";
}

}  // namespace

base::Result<Webhook> Webhook::of(const WebhookFlags& flags, base::Duration timeout) {
  const auto url = parse_webhook_url(flags.url);
  if (!url || !url->user.empty()) {
    return base::Error{"--post: " + (url ? "expected no user in the URL: give a token with "
                                           "--post-token-file, or with --post-header @FILE"
                                         : url.error().message)};
  }
  const auto proxy = proxy_for(*url, [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value != nullptr ? value : "");
  });
  if (!proxy) {
    return proxy.error();
  }
  Webhook webhook;
  webhook.address_ = url->address;
  webhook.timeout_ = timeout;
  webhook.ask_ = {
      .method = "POST", .target = url->target, .body = {}, .to_node = false, .proxy = *proxy};
  if (url->tls) {
    const auto trust = secure::ServerTrust::of(flags.ca);
    if (!trust) {
      return base::Error{"--post-ca: " + trust.error().message};
    }
    webhook.ask_.trust = *trust;
  }
  if (const auto read =
          flags.token_file.empty() ? base::ok() : webhook.read_token(flags.token_file);
      !read) {
    return base::Error{"--post-token-file: " + read.error().message};
  }
  if (const auto read =
          flags.secret_file.empty() ? base::ok() : webhook.read_secrets(flags.secret_file);
      !read) {
    return base::Error{"--post-secret-file: " + read.error().message};
  }
  if (const auto read = webhook.read_headers(flags.headers); !read) {
    return base::Error{"--post-header: " + read.error().message};
  }
  return webhook;
}

base::Status Webhook::read_token(const std::string& file) {
  const auto lines = filled_lines(file);
  if (!lines) {
    return lines.error();
  }
  if (lines->empty() || !base::is_printable(lines->front())) {
    return base::Error{"expected a file with a token in its first line"};
  }
  ask_.token = lines->front();
  return base::ok();
}

base::Status Webhook::read_secrets(const std::string& file) {
  constexpr std::string_view kPrefix = "whsec_";
  constexpr std::size_t kLeastBytes = 24;
  const base::Error wrong{file +
                          ": expected whsec_ and base64 in each line; make a secret with `echo "
                          "whsec_$(openssl rand -base64 32)`"};
  const auto lines = filled_lines(file);
  if (!lines) {
    return lines.error();
  }
  for (const std::string& line : *lines) {
    if (is_comment(line)) {
      continue;
    }
    const std::string digits = line.substr(line.starts_with(kPrefix) ? kPrefix.size() : 0);
    const auto secret = base::from_base64(digits);
    // The receivers' libraries differ in what they make of the other alphabet.
    if (!secret || secret->empty() || digits.find_first_of("-_") != std::string::npos) {
      return wrong;
    }
    if (secret->size() < kLeastBytes) {
      tell({.err = warnings_text({file + ": a secret should have at least 24 random bytes"})});
    }
    secrets_.push_back(*secret);
  }
  return secrets_.empty() ? wrong : base::ok();
}

base::Status Webhook::read_headers(const std::vector<std::string>& given) {
  for (const std::string& one : given) {
    const bool is_file = one.starts_with('@');
    const auto lines = is_file ? filled_lines(one.substr(1)) : std::vector{one};
    if (!lines) {
      return lines.error();
    }
    for (const std::string& line : *lines) {
      if (base::Status added = is_file && is_comment(line) ? base::ok() : add_header(line);
          !added) {
        return added;
      }
    }
  }
  return base::ok();
}

// No error shows the value, which may be a secret.
base::Status Webhook::add_header(const std::string& line) {
  constexpr std::string_view kNameCharacters =
      "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~";
  const std::size_t colon = std::min(line.find(':'), line.size());
  const std::string name(base::trim_blanks(std::string_view(line).substr(0, colon)));
  const std::string value(
      base::trim_blanks(std::string_view(line).substr(std::min(colon + 1, line.size()))));
  const std::string lower = base::ascii_lower(name);
  if (name.empty() || lower.find_first_not_of(kNameCharacters) != std::string::npos ||
      value.empty() || !base::is_printable(value)) {
    return base::Error{"expected `Name: value` in one line, or @FILE"};
  }
  const bool is_of_signature =
      lower == "webhook-id" || lower == "webhook-timestamp" || lower == "webhook-signature";
  if (lower == "content-length" || lower == "transfer-encoding" || lower == "connection" ||
      (lower == "authorization" && !ask_.token.empty()) || (is_of_signature && !secrets_.empty())) {
    return base::Error{name + " is set by this command already"};
  }
  ask_.headers.emplace_back(name, value);
  return base::ok();
}

WebhookAnswer Webhook::post(const std::string& id, const std::string& body) const {
  ClientRequest ask = ask_;
  ask.body = body;
  if (!secrets_.empty()) {
    const std::string now = std::to_string(host::Clock::wall_ms() / 1000);
    const std::string content = id + '.' + now + '.' + body;
    std::string signatures;
    for (const std::string& secret : secrets_) {
      signatures += signatures.empty() ? "v1," : " v1,";
      signatures += base::base64(secure::hmac_sha256(secret, content));
    }
    ask.headers.emplace_back("webhook-id", id);
    ask.headers.emplace_back("webhook-timestamp", now);
    ask.headers.emplace_back("webhook-signature", signatures);
  }
  const auto reply = http_request(address_, ask, {.answering = timeout_});
  if (!reply) {
    return {.why = reply.error().message};
  }
  const bool may_be_proxy = ask.proxy && !ask.trust;
  return {.kind = kind_of_status(reply->status),
          .why = address_.text() +
                 (may_be_proxy ? " or the proxy " + ask.proxy->address.text() + " " : " ") +
                 reply_text(*reply, ask.target),
          .retry_after = retry_after_of(*reply)};
}

}  // namespace brigade::cli
