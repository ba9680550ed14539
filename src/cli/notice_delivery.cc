#include "cli/notice_delivery.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "base/value_text.h"
#include "cli/flags.h"

namespace brigade::cli {

base::Result<Receiver> parse_receiver(std::string_view url) {
  const base::Error wrong = base::expected_error("a URL such as https://billing.example/hook", url);
  const std::size_t scheme_ends = url.find("://");
  const std::string scheme = base::ascii_lower(url.substr(0, scheme_ends));
  if (scheme_ends == std::string_view::npos || (scheme != "http" && scheme != "https") ||
      std::ranges::any_of(url, [](char c) { return c <= ' ' || c > '~'; })) {
    return wrong;
  }
  url.remove_prefix(scheme_ends + 3);
  url = url.substr(0, url.find('#'));
  std::string host(url.substr(0, url.find_first_of("/?")));
  const std::string_view target = url.substr(host.size());
  if (host.find('@') != std::string::npos) {
    return base::Error{"expected no user in the URL: give a token with --post-token-file"};
  }
  if (host.ends_with(']') || host.find(':') == std::string::npos) {
    host += scheme == "https" ? ":443" : ":80";
  }
  const auto address = net::parse_host_port(host);
  if (!address || address->host.empty()) {
    return wrong;
  }
  return Receiver{.address = *address,
                  .target = (target.starts_with('/') ? "" : "/") + std::string(target),
                  .tls = scheme == "https"};
}

NoticeDelivery::NoticeDelivery(Receiver receiver, ClientRequest ask, base::Duration timeout,
                               int tries)
    : address_(std::move(receiver.address)),
      ask_(std::move(ask)),
      timeout_(timeout),
      tries_(tries) {
  ask_.method = "POST";
  ask_.target = std::move(receiver.target);
  ask_.to_node = false;
}

base::Status NoticeDelivery::deliver(const json& notice) {
  constexpr base::Duration kLongestPause = base::seconds(60);
  ask_.body = notice.dump();
  base::Duration pause = base::milliseconds(250);
  for (int tried = 1;; ++tried) {
    const auto reply = http_request(address_, ask_, {.answering = timeout_});
    if (reply && reply->status / 100 == 2) {
      return base::ok();
    }
    const std::string why = "notice " + text_at(notice, "id") + " is not delivered: " +
                            (reply ? address_.text() + " answered " + std::to_string(reply->status)
                                   : reply.error().message);
    if (tried == tries_) {
      return base::Error{why};
    }
    tell(failed(why + "; trying again"));
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, kLongestPause);
  }
}

}  // namespace brigade::cli
