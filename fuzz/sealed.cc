// What nodes read to protect each other: the keys file, and datagrams that anybody may send.
#include <algorithm>

#include "base/text_encoding.h"
#include "fuzz/bytes.h"
#include "secure/key_ring.h"
#include "secure/sealed_datagram.h"

using namespace brigade;

namespace {

const secure::KeyRing& ring() {
  static const secure::KeyRing kRing = [] {
    const std::string secret(secure::kSecretBytes, 's');
    return secure::KeyRing{.keys = {{.id = secure::id_of(secret), .secret = secret}}};
  }();
  return kRing;
}

// A file that is understood is understood after each command as well.
void keys_file(std::string_view bytes) {
  const auto decoded = base::decode_text(bytes, "keys");  // as read_secret_file does
  const std::string file = decoded ? *decoded : "";
  const auto keys = secure::parse_keys(file, "keys");
  if (!keys) {
    return;
  }
  const auto newest = secure::parse_keys(secure::pruned(file), "keys");
  fuzz::require(newest && newest->keys.size() == 1 && newest->keys[0] == keys->keys[0]);
  const std::string secret(secure::kSecretBytes, 'x');
  if (keys->keys.size() < secure::kMaxKeys && keys->find(secure::id_of(secret)) == nullptr) {
    const auto more = secure::parse_keys(secure::with_key(file, secret, "2027-01-04"), "keys");
    fuzz::require(more && more->keys.size() == keys->keys.size() + 1 &&
                  more->keys[0].secret == secret);
  }
}

void foreign_datagram(std::string_view bytes) {
  secure::DatagramOpener opener;
  const auto opened = opener.open(ring(), bytes, base::TimePoint(base::seconds(1)));
  fuzz::require(opened.verdict != secure::DatagramOpener::Verdict::kOpened);
}

// A real datagram, changed by the input where it is not zero.
void changed_datagram(std::string_view change) {
  secure::DatagramSealer sealer(std::string(secure::kSaltBytes, 'a'));
  std::string datagram(sealer.seal(ring().keys[0], "are you there?"));
  bool same = true;
  for (std::size_t i = 0; i < std::min(change.size(), datagram.size()); ++i) {
    datagram[i] = static_cast<char>(datagram[i] ^ change[i]);
    same = same && change[i] == '\0';
  }
  secure::DatagramOpener opener;
  const auto opened = opener.open(ring(), datagram, base::TimePoint(base::seconds(1)));
  fuzz::require((opened.verdict == secure::DatagramOpener::Verdict::kOpened) == same);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) {
    return 0;
  }
  const std::string_view bytes = fuzz::text(data, size).substr(1);
  switch (data[0] % 3) {
    case 0:
      return keys_file(bytes), 0;
    case 1:
      return foreign_datagram(bytes), 0;
    default:
      return changed_datagram(bytes), 0;
  }
}
