#include "secure/key_ring.h"

#include <algorithm>
#include <optional>

#include "base/base64.h"
#include "base/check.h"
#include "base/endian.h"
#include "base/hex.h"
#include "secure/crypto.h"

namespace brigade::secure {
namespace {

constexpr std::string_view kKeyWord = "brigade-key";
constexpr std::string_view kGuestKeyWord = "brigade-guest-key";
constexpr std::string_view kAuthorityWord = "brigade-ca";
constexpr std::string_view kBlanks = " \t\r";

// With its line end, if it has one.
std::string_view take_line(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n') + 1);
  const std::string_view taken = line.empty() ? rest : line;
  rest.remove_prefix(taken.size());
  return taken;
}

std::vector<std::string_view> words_of(std::string_view line) {
  line = line.substr(0, line.find_first_of("#\n"));
  std::vector<std::string_view> words;
  while (true) {
    line.remove_prefix(std::min(line.find_first_not_of(kBlanks), line.size()));
    if (line.empty()) {
      return words;
    }
    words.push_back(line.substr(0, line.find_first_of(kBlanks)));
    line.remove_prefix(words.back().size());
  }
}

bool is_key_line(std::string_view line) {
  const auto words = words_of(line);
  return !words.empty() && words.front() == kKeyWord;
}

bool is_date(std::string_view text) {
  constexpr std::string_view kForm = "0000-00-00";
  return std::equal(text.begin(), text.end(), kForm.begin(), kForm.end(), [](char c, char form) {
    return form == '-' ? c == '-' : c >= '0' && c <= '9';
  });
}

// The secret of a line WORD ID DATE SECRET, or what is wrong with it.
base::Result<std::string> read_secret(const std::vector<std::string_view>& words) {
  if (words.size() != 4 || !is_date(words[2])) {
    return base::Error{"expected " + std::string(words.front()) +
                       " ID DATE SECRET: copy the whole line again"};
  }
  auto secret = from_base64url(words[3], kSecretBytes);
  if (!secret || !id_of(*secret) || text(id_of(*secret)) != words[1]) {
    const bool is_id = words[1].size() == 8 &&
                       words[1].find_first_not_of("0123456789abcdef") == std::string_view::npos;
    return base::Error{"the secret does not belong to the id" +
                       (is_id ? " " + std::string(words[1]) : "") + ": copy the whole line again"};
  }
  return *std::move(secret);
}

// What is wrong with the line of a key; empty when nothing is.
std::string read_key(const std::vector<std::string_view>& words, KeyRing& ring) {
  const auto secret = read_secret(words);
  if (!secret) {
    return secret.error().message;
  }
  const bool is_guests = words.front() == kGuestKeyWord;
  if (!ring.keys.empty() && is_guests != ring.is_for_guests()) {
    return "a file has either brigade-key or brigade-guest-key lines: `brigade keys guest` writes "
           "the one for guests";
  }
  const KeyId id = id_of(*secret);
  if (ring.find(id) != nullptr) {
    return "the key " + text(id) + " is there twice: delete one of the lines";
  }
  if (ring.keys.size() == kMaxKeys) {
    return "more than " + std::to_string(kMaxKeys) +
           " keys: `brigade keys prune` leaves the newest";
  }
  const KeyId of = is_guests ? KeyId(base::load_be<std::uint32_t>(*secret)) : KeyId();
  ring.keys.push_back({.id = id, .secret = *secret, .of = of});
  if (!is_guests) {
    ring.derived.push_back(guest_key_of(ring.keys.back()));
  }
  return {};
}

std::string read_authority(const std::vector<std::string_view>& words, KeyRing& ring) {
  const auto secret = read_secret(words);
  if (!secret) {
    return secret.error().message;
  }
  if (!ring.authority.empty()) {
    return "brigade-ca is there twice: delete one of the lines";
  }
  ring.authority = *secret;
  return {};
}

std::string secret_line(std::string_view word, std::string_view secret, std::string_view date) {
  return std::string(word) + " " + text(id_of(secret)) + " " + std::string(date) + " " +
         base::base64url(secret) + "\n";
}

}  // namespace

std::string text(KeyId id) {
  return base::hex(id.value(), 8);
}

std::string text(const std::vector<KeyId>& ids) {
  std::string all;
  for (const KeyId id : ids) {
    all += (all.empty() ? "" : ", ") + text(id);
  }
  return all;
}

KeyId id_of(std::string_view secret) {
  BRIGADE_CHECK(secret.size() == kSecretBytes);
  return KeyId(base::load_be<std::uint32_t>(sha256("brigade key id" + std::string(secret))));
}

Key guest_key_of(const Key& cluster_key) {
  std::string secret;
  base::append_be(secret, cluster_key.id.value());
  secret += hkdf(cluster_key.secret, "", "brigade guest 1", kSecretBytes - secret.size());
  return {.id = id_of(secret), .secret = secret, .of = cluster_key.id};
}

const Key* KeyRing::find(KeyId id) const {
  for (const std::vector<Key>* all : {&keys, &derived}) {
    if (const auto found = std::ranges::find(*all, id, &Key::id); found != all->end()) {
      return &*found;
    }
  }
  return nullptr;
}

std::vector<KeyId> KeyRing::ids() const {
  std::vector<KeyId> all;
  all.reserve(keys.size());
  for (const Key& key : keys) {
    all.push_back(key.id);
  }
  return all;
}

base::Result<KeyRing> parse_keys(std::string_view file, const std::string& name) {
  KeyRing ring;
  std::size_t number = 0;
  while (!file.empty()) {
    ++number;
    const auto words = words_of(take_line(file));
    std::string problem;
    if (words.empty()) {
      continue;
    }
    if (words.front() == kKeyWord || words.front() == kGuestKeyWord) {
      problem = read_key(words, ring);
    } else if (words.front() == kAuthorityWord) {
      problem = read_authority(words, ring);
    } else if (words == std::vector<std::string_view>{"allow", "plain"}) {
      ring.allow_plain = true;
    } else {
      problem = "expected brigade-key ID DATE SECRET, or allow plain";
    }
    if (!problem.empty()) {
      return base::Error{(name + ", line " + std::to_string(number) + ": ").append(problem)};
    }
  }
  if (ring.keys.empty()) {
    return base::Error{name + " has no key: make one with `brigade keys new`"};
  }
  return ring;
}

std::string new_key_file(std::string_view secret, std::string_view date, bool allow_plain) {
  return "# Keys of a brigade cluster: the same file on every node (--keys), newest key first.\n" +
         secret_line(kKeyWord, secret, date) +
         (allow_plain ? "allow plain  # only while a running cluster moves over: delete this line "
                        "afterwards\n"
                      : "");
}

std::string with_authority(std::string_view file, std::string_view secret, std::string_view date) {
  const bool ends_line = file.empty() || file.ends_with('\n');
  return std::string(file) + (ends_line ? "" : "\n") + secret_line(kAuthorityWord, secret, date);
}

std::string guest_file(const KeyRing& ring, std::string_view date) {
  std::string out = "# For the guests (--guest --keys) of the brigade cluster with the keys " +
                    text(ring.ids()) + ".\n";
  for (const Key& key : ring.derived) {
    out += secret_line(kGuestKeyWord, key.secret, date);
  }
  return out + (ring.allow_plain ? "allow plain\n" : "");
}

std::string with_key(std::string_view file, std::string_view secret, std::string_view date) {
  std::string out;
  bool added = false;
  while (!file.empty()) {
    const std::string_view line = take_line(file);
    if (!added && is_key_line(line)) {
      out += secret_line(kKeyWord, secret, date);
      added = true;
    }
    out += line;
  }
  BRIGADE_CHECK(added);
  return out;
}

std::string pruned(std::string_view file) {
  std::string out;
  bool kept = false;
  while (!file.empty()) {
    const std::string_view line = take_line(file);
    if (!is_key_line(line) || !kept) {
      out += line;
    }
    kept = kept || is_key_line(line);
  }
  return out;
}

}  // namespace brigade::secure
