// The receiver of `brigade notices --post`: what one request to it has, and what its answer means.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "cli/http_client.h"

namespace brigade::cli {

struct WebhookFlags {
  std::string url;
  std::string token_file;
  std::string secret_file;
  std::string ca;
  std::vector<std::string> headers;  // "Name: value", or "@FILE" with one in each line
};

struct WebhookAnswer {
  enum class Kind : std::uint8_t {
    kAccepted,
    // These two may concern this one message, or all of them.
    kRejected,  // a 4xx
    kFailed,    // 500
    // No other message would fare better now.
    kUnavailable,
  };
  Kind kind = Kind::kUnavailable;
  std::string why = {};  // unless it is accepted
  base::Duration retry_after{0};
};

class Webhook {
 public:
  // Reads the files and the proxy's variables. An error begins with the flag or variable.
  static base::Result<Webhook> of(const WebhookFlags& flags, base::Duration timeout);

  // One try. With secrets it is signed as Standard Webhooks 1.0 specifies.
  [[nodiscard]] WebhookAnswer post(const std::string& id, const std::string& body) const;

 private:
  Webhook() = default;
  base::Status read_token(const std::string& file);
  base::Status read_secrets(const std::string& file);
  base::Status read_headers(const std::vector<std::string>& given);
  base::Status add_header(const std::string& line);

  net::HostPort address_;
  ClientRequest ask_;
  std::vector<std::string> secrets_;
  base::Duration timeout_{0};
};

}  // namespace brigade::cli
