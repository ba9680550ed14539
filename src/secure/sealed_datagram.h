// Datagrams that only nodes with a common key can make or read, each of them once.
//
//   datagram := "BGS1" key-id salt counter ciphertext tag
//   key-id   := u32     counter := u64, from zero on     little-endian
//   salt     := 16 random bytes, drawn by each process
//   key      := HKDF-SHA256(secret, salt, "brigade gossip 1", 32 bytes)
//   nonce    := 4 zero bytes, counter     AES-256-GCM; what comes before the ciphertext is
//               authenticated as well
//
// No two datagrams share key and nonce, because no two processes share a salt. A virtual machine
// that is copied while its node runs would break this: restart the node in the copy.
//
// Pure: salts and time are handed in. Single-threaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "secure/crypto.h"
#include "secure/key_ring.h"
#include "secure/replay_window.h"

namespace brigade::secure {

constexpr std::size_t kSaltBytes = 16;
// What sealing adds.
constexpr std::size_t kSealBytes = 4 + 4 + kSaltBytes + 8 + AeadKey::kTagBytes;

bool is_sealed(std::string_view datagram);

class DatagramSealer {
 public:
  // Requires: kSaltBytes that no other process ever had.
  explicit DatagramSealer(std::string salt);

  // Valid until the next call.
  std::string_view seal(const Key& key, std::string_view plain);

 private:
  std::string salt_;
  std::uint64_t counter_ = 0;
  std::map<KeyId, AeadKey> keys_;  // kMaxKeys and their guest keys at most
  std::string sealed_;
};

class DatagramOpener {
 public:
  // Processes whose datagrams are told from repeated ones; beyond, the one heard longest ago goes.
  static constexpr std::size_t kMaxSenders = 4096;
  // Deriving a key takes 10 us: strangers can make this node do it so often. Nodes that are new
  // wait while they do, or come by TCP.
  static constexpr std::uint32_t kNewSendersPerSecond = 200;

  enum class Verdict : std::uint8_t {
    kOpened,
    kMalformed,
    kUnknownKey,
    kForged,    // or damaged
    kRepeated,  // or much too late
    kBusy,      // too many new senders
  };
  struct Opened {
    Verdict verdict = Verdict::kMalformed;
    KeyId key;               // under which it came
    std::string_view plain;  // valid until the next call
  };

  // Requires: `now` never goes backwards.
  Opened open(const KeyRing& ring, std::string_view datagram, base::TimePoint now);

 private:
  using SenderId = std::pair<KeyId, std::string>;  // key and salt
  struct Sender {
    AeadKey key;
    ReplayWindow window;
    base::TimePoint heard{};
  };

  bool may_derive(base::TimePoint now);
  void make_room();

  std::map<SenderId, Sender> senders_;
  base::TimePoint second_began_{};
  std::uint32_t derived_ = 0;  // since then
  std::string plain_;
};

}  // namespace brigade::secure
