// Posts notices to a URL, each until it is accepted.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cli/http_client.h"
#include "cli/json_read.h"

namespace brigade::cli {

struct Receiver {
  net::HostPort address;
  std::string target;  // with its query
  bool tls = false;
};
// "https://billing.example/hooks?from=brigade"
base::Result<Receiver> parse_receiver(std::string_view url);

class NoticeDelivery {
 public:
  // `ask` has the token and the trust for the receiver. `tries`: 0 has no end.
  NoticeDelivery(Receiver receiver, ClientRequest ask, base::Duration timeout, int tries);

  // Tells of each failure on standard error, and waits longer before each further try.
  base::Status deliver(const json& notice);

 private:
  net::HostPort address_;
  ClientRequest ask_;
  base::Duration timeout_;
  int tries_;
};

}  // namespace brigade::cli
