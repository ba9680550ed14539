#include "secure/key_ring.h"

#include <doctest/doctest.h>

#include "base/base64.h"
#include "secure/crypto.h"
#include "tests/secure/samples.h"

namespace brigade::key_ring_test {

using namespace brigade;
using namespace brigade::secure;

namespace {

// Made by another program, from the bytes 0..31 and 100..131.
const std::string kNew =
    "brigade-key c94bd5a8 2027-01-04 AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8\n";
const std::string kOld =
    "brigade-key da11c87e 2026-06-30 ZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXp7fH1-f4CBgoM\n";

std::string problem(const std::string& file) {
  const auto ring = parse_keys(file, "keys");
  return ring ? "" : ring.error().message;
}

}  // namespace

TEST_CASE("the file for guests has only keys that are derived, as another program derives them") {
  const std::string line =
      "brigade-guest-key 7f06ad4c 2027-01-05 yUvVqDVJg8ztv25ZxhEhQCWHLAmY0Fb_-MIyBcS7Kyk\n";
  const KeyRing cluster = parse_keys(kNew + kOld, "keys").value();
  const std::string file = guest_file(cluster, "2027-01-05");
  CHECK(file.contains(line));
  const KeyRing guests = parse_keys(file, "keys").value();
  CHECK(guests == KeyRing{.keys = cluster.derived});
  CHECK(problem(kNew + line).contains("line 2: a file has either"));
}

TEST_CASE("a keys file is read as it is written, newest key first") {
  const auto ring =
      parse_keys("# a comment\n\n" + kNew + "  " + kOld + "allow plain # for now", "k");
  REQUIRE(ring);
  CHECK(ring->keys == std::vector<Key>{sample_key(0), sample_key(100)});
  CHECK(text(ring->ids()) == "c94bd5a8, da11c87e");
  CHECK(ring->allow_plain);
  CHECK(ring->accepts_plain());
  CHECK(ring->find(sample_key(100).id) == &ring->keys[1]);
  CHECK(ring->find(KeyId(1)) == nullptr);
  CHECK_FALSE(parse_keys(kOld, "k")->accepts_plain());
  CHECK(KeyRing().accepts_plain());
}

TEST_CASE("whatever is wrong with a keys file is said with its line and what to do") {
  struct Row {
    std::string file;
    std::string says;
  };
  std::string damaged = kNew;
  damaged[40] = 'x';
  std::string too_many;
  for (int i = 0; i <= static_cast<int>(kMaxKeys); ++i) {
    too_many = with_key(too_many.empty() ? kOld : too_many, counted_bytes(32, i), "2027-01-01");
  }
  const std::vector<Row> rows{
      {"", "keys has no key: make one with `brigade keys new`"},
      {"allow plain\n", "keys has no key: make one with `brigade keys new`"},
      {"#\n" + damaged,
       "keys, line 2: the secret does not belong to the id c94bd5a8: copy the whole line again"},
      {kNew.substr(0, 70),
       "keys, line 1: the secret does not belong to the id c94bd5a8: copy the whole line again"},
      {"brigade-key c94bd5a8 2027-01-04\n",
       "keys, line 1: expected brigade-key ID DATE SECRET: copy the whole line again"},
      {"brigade-key c94bd5a8 AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8 2027-01-04\n",
       "keys, line 1: expected brigade-key ID DATE SECRET: copy the whole line again"},
      {kNew + kNew, "keys, line 2: the key c94bd5a8 is there twice: delete one of the lines"},
      {kNew + "allow plains\n",
       "keys, line 2: expected brigade-key ID DATE SECRET, or allow plain"},
      {too_many, "keys, line 9: more than 8 keys: `brigade keys prune` leaves the newest"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.file);
    CHECK(problem(row.file) == row.says);
  }
}

TEST_CASE("a new file, a new key on top of it, and the newest alone") {
  const std::string first = new_key_file(counted_bytes(32, 100), "2026-06-30", true);
  CHECK(parse_keys(first, "k")->keys == std::vector<Key>{sample_key(100)});
  CHECK(parse_keys(first, "k")->allow_plain);
  const std::string both = with_key(first, counted_bytes(32, 0), "2027-01-04");
  CHECK(both.find(kNew + kOld) != std::string::npos);
  const std::string last = pruned(both);
  CHECK(parse_keys(last, "k")->keys == std::vector<Key>{sample_key(0)});
  CHECK(parse_keys(last, "k")->allow_plain);  // for a person to delete
  CHECK(last.starts_with("# "));
  CHECK_FALSE(
      parse_keys(new_key_file(counted_bytes(32, 1), "2026-06-30", false), "k")->allow_plain);
}

TEST_CASE(
    "a keys file may have the authority for clients' certificates, which changes with no key") {
  const std::string file = with_authority(kNew, counted_bytes(32, 100), "2026-06-30");
  CHECK(file == kNew + "brigade-ca" + kOld.substr(kOld.find(' ')));
  CHECK(parse_keys(file, "k")->authority == counted_bytes(32, 100));
  CHECK(parse_keys(kNew, "k")->authority.empty());
  const std::string both = with_key(file, counted_bytes(32, 1), "2027-01-04");
  CHECK(parse_keys(pruned(both), "k")->authority == counted_bytes(32, 100));
  CHECK(problem(file + file.substr(kNew.size())) ==
        "keys, line 3: brigade-ca is there twice: delete one of the lines");
  CHECK(problem(kNew + "brigade-ca da11c87e") ==
        "keys, line 2: expected brigade-ca ID DATE SECRET: copy the whole line again");
}

TEST_CASE("base64url has one text for each secret") {
  for (std::size_t size = 0; size < 40; ++size) {
    const std::string bytes = counted_bytes(size, 230);
    CHECK(from_base64url(base::base64url(bytes), size) == bytes);
  }
  CHECK(base::base64url("\xff\xfe") == "__4");
  CHECK_FALSE(from_base64url("__5", 2));  // bits that mean nothing
  CHECK_FALSE(from_base64url("__4=", 2));
  CHECK_FALSE(from_base64url("//4", 2));
  CHECK_FALSE(from_base64url("__4", 3));
}

TEST_CASE("secrets are random") {
  CHECK(random_bytes(32).size() == 32);
  CHECK(random_bytes(32) != random_bytes(32));
}

}  // namespace brigade::key_ring_test
