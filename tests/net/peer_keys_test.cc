#include "net/peer_keys.h"

#include <doctest/doctest.h>

#include "tests/secure/samples.h"

namespace brigade::peer_keys_test {

using namespace brigade;
using net::PeerKeys;
using secure::KeyId;
using secure::KeyRing;
using secure::sample_key;

namespace {

const secure::Key kNew = sample_key(0);
const secure::Key kOld = sample_key(100);
const std::string kThere = "10.0.0.2:7420";

KeyRing both(bool allow_plain = false) {
  return {.keys = {kNew, kOld}, .allow_plain = allow_plain};
}

}  // namespace

TEST_CASE("a storage node uses guest keys towards guests alone") {
  const secure::Key old_guest = secure::guest_key_of(kOld);
  KeyRing ring = both();
  ring.derived = {secure::guest_key_of(kNew), old_guest};
  PeerKeys host(ring);
  host.heard(kThere, old_guest.id);
  CHECK(host.common_id(kThere, true) == old_guest.id);
  CHECK(host.offers(kThere) == std::vector{kNew, kOld});
  host.learn(kThere, {kOld.id});
  CHECK(host.common_id(kThere, true) == kOld.id);  // a guest with the file of 0.4.0
  host.heard(kThere, old_guest.id);
  CHECK(host.common_id(kThere, true) == old_guest.id);
  CHECK(host.common_id(kThere) == kOld.id);

  PeerKeys guest({.keys = ring.derived}, true);
  guest.learn(kThere, {kOld.id});
  CHECK(guest.common_id(kThere) == old_guest.id);
}

TEST_CASE("nodes use the newest key that both have") {
  PeerKeys keys(both());
  CHECK(keys.common_id(kThere) == kNew.id);  // nobody said anything
  CHECK(keys.learn(kThere, {kOld.id}));
  CHECK_FALSE(keys.learn(kThere, {kOld.id}));
  CHECK(keys.common_id(kThere) == kOld.id);
  CHECK(keys.offers(kThere) == std::vector{kOld, kNew});
  CHECK(keys.learn(kThere, {kOld.id, kNew.id}));
  CHECK(keys.common_id(kThere) == kNew.id);
  CHECK(keys.learn(kThere, {KeyId(7)}));
  CHECK(keys.common_id(kThere) == kNew.id);  // it will say why not
}

TEST_CASE("in the clear only with those who do, and only while that is allowed") {
  PeerKeys none;
  CHECK(none.common(kThere) == nullptr);
  CHECK(none.offers(kThere).empty());
  CHECK(none.accepts(KeyId()));
  PeerKeys keys(both(true));
  CHECK(keys.common_id(kThere) == kNew.id);
  keys.learn(kThere, {});
  CHECK(keys.common(kThere) == nullptr);
  CHECK(keys.offers(kThere) == std::vector{kNew, kOld});  // it may have keys by now
  CHECK(keys.accepts(KeyId()));
  keys.replace(both());
  CHECK(keys.common_id(kThere) == kNew.id);
  CHECK_FALSE(keys.accepts(KeyId()));
  CHECK(keys.accepts(kOld.id));
  keys.replace({.keys = {kNew}});
  CHECK_FALSE(keys.accepts(kOld.id));
}

TEST_CASE("what was heard counts until a member says what it has, and is bounded") {
  PeerKeys keys(both(true));
  keys.heard(kThere, KeyId());
  CHECK(keys.common(kThere) == nullptr);
  keys.heard(kThere, kOld.id);
  CHECK(keys.common_id(kThere) == kOld.id);
  keys.learn(kThere, {kNew.id});
  keys.heard(kThere, KeyId());
  for (std::size_t i = 0; i < PeerKeys::kMaxAddresses; ++i) {
    keys.heard("made up " + std::to_string(i), kOld.id);
  }
  CHECK(keys.common_id(kThere) == kNew.id);
  CHECK(keys.common_id("made up 0") == kNew.id);  // forgotten
}

}  // namespace brigade::peer_keys_test
