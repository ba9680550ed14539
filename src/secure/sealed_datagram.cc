#include "secure/sealed_datagram.h"

#include <algorithm>

#include "base/check.h"
#include "base/endian.h"

namespace brigade::secure {
namespace {

constexpr std::string_view kMagic = "BGS1";
constexpr std::size_t kHeaderBytes = kSealBytes - AeadKey::kTagBytes;
constexpr std::string_view kInfo = "brigade gossip 1";

AeadKey derive(const Key& key, std::string_view salt) {
  return AeadKey(hkdf(key.secret, salt, kInfo, AeadKey::kKeyBytes));
}

AeadKey::Nonce nonce_of(std::uint64_t counter) {
  std::string bytes(AeadKey::kNonceBytes - sizeof counter, '\0');
  base::append_le(bytes, counter);
  AeadKey::Nonce nonce{};
  std::copy(bytes.begin(), bytes.end(), nonce.begin());
  return nonce;
}

}  // namespace

bool is_sealed(std::string_view datagram) {
  return datagram.starts_with(kMagic);
}

DatagramSealer::DatagramSealer(std::string salt) : salt_(std::move(salt)) {
  BRIGADE_CHECK(salt_.size() == kSaltBytes);
}

std::string_view DatagramSealer::seal(const Key& key, std::string_view plain) {
  auto derived = keys_.find(key.id);
  if (derived == keys_.end()) {
    if (keys_.size() >= 2 * kMaxKeys) {
      keys_.clear();  // those of former files
    }
    derived = keys_.emplace(key.id, derive(key, salt_)).first;
  }
  sealed_ = kMagic;
  base::append_le(sealed_, key.id.value());
  sealed_ += salt_;
  base::append_le(sealed_, counter_);
  const std::string header = sealed_;
  derived->second.seal(nonce_of(counter_), header, plain, sealed_);
  ++counter_;
  return sealed_;
}

DatagramOpener::Opened DatagramOpener::open(const KeyRing& ring, std::string_view datagram,
                                            base::TimePoint now) {
  if (!is_sealed(datagram) || datagram.size() < kSealBytes) {
    return {.verdict = Verdict::kMalformed};
  }
  base::FieldReader reader(datagram.substr(kMagic.size()));
  const KeyId id(reader.le<std::uint32_t>());
  const std::string_view salt = reader.bytes(kSaltBytes);
  const auto counter = reader.le<std::uint64_t>();
  const Key* const key = ring.find(id);
  if (key == nullptr) {
    return {.verdict = Verdict::kUnknownKey, .key = id};
  }
  const std::string_view header = datagram.substr(0, kHeaderBytes);
  const auto open = [&](AeadKey& with) {
    return with.open(nonce_of(counter), header, reader.rest(), plain_);
  };
  const SenderId name(id, salt);
  auto sender = senders_.find(name);
  if (sender == senders_.end()) {
    if (!may_derive(now)) {
      return {.verdict = Verdict::kBusy, .key = id};
    }
    AeadKey derived = derive(*key, salt);
    if (!open(derived)) {
      return {.verdict = Verdict::kForged, .key = id};
    }
    make_room();
    sender = senders_.emplace(name, Sender{.key = std::move(derived)}).first;
  } else if (!open(sender->second.key)) {
    return {.verdict = Verdict::kForged, .key = id};
  }
  sender->second.heard = now;
  if (!sender->second.window.take(counter)) {
    return {.verdict = Verdict::kRepeated, .key = id};
  }
  return {.verdict = Verdict::kOpened, .key = id, .plain = plain_};
}

bool DatagramOpener::may_derive(base::TimePoint now) {
  if (now - second_began_ >= base::seconds(1)) {
    second_began_ = now;
    derived_ = 0;
  }
  return ++derived_ <= kNewSendersPerSecond;
}

void DatagramOpener::make_room() {
  if (senders_.size() >= kMaxSenders) {
    senders_.erase(std::min_element(
        senders_.begin(), senders_.end(),
        [](const auto& a, const auto& b) { return a.second.heard < b.second.heard; }));
  }
}

}  // namespace brigade::secure
