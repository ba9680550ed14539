// What `notices --post` reads: a URL, the proxy's variables, and the receiver's reply.
#include <string>

#include "cli/http_reply.h"
#include "cli/webhook_url.h"
#include "fuzz/bytes.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = fuzz::text(data, size);
  const auto url = cli::parse_webhook_url(text);
  fuzz::require(!url || (url->target.starts_with('/') &&
                         url->target.find_first_of(" \r\n") == std::string::npos));
  for (const char* server : {"https://a.b.test", "https://10.1.2.3"}) {
    const auto proxy = cli::proxy_for(*cli::parse_webhook_url(server),
                                      [&](const char*) { return std::string(text); });
    fuzz::require(!proxy || !*proxy ||
                  (*proxy)->authorization.find_first_of("\r\n") == std::string::npos);
  }
  cli::HttpReplyReader reader(/*head_only=*/size % 2 == 0);
  reader.feed(text.substr(0, size / 2));
  reader.feed(text.substr(size / 2));
  if (reader.ended() == cli::HttpReplyReader::State::kDone) {
    (void)reader.reply().header("retry-after");
  }
  return 0;
}
