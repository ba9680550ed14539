#include "storage/torn_tails.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fcntl.h>
#include <rocksdb/file_checksum.h>
#include <unistd.h>

#include "base/endian.h"
#include "base/key_hash.h"
#include "storage/error_hints.h"

namespace brigade::storage {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t kLogBlockBytes = 32768;
constexpr std::size_t kFragmentHeadBytes = 7;
constexpr char kFirstFragment = 2;
constexpr char kMiddleFragment = 3;
constexpr std::string_view kNoteMagic =
    "\xff"
    "durable";

std::uint32_t masked_crc32c(std::string_view bytes) {
  constexpr std::uint32_t kMaskDelta = 0xa282ead8U;
  const auto crc = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  crc->Update(bytes.data(), bytes.size());
  crc->Finalize();
  return std::rotr(base::load_be<std::uint32_t>(crc->GetChecksum()), 15) + kMaskDelta;
}

base::Result<std::string> read_store_file(const fs::path& path) {
  std::error_code code;
  const std::uintmax_t size = fs::file_size(path, code);
  if (code) {
    return error_with_hint(code.value(), path);
  }
  std::string bytes(size, '\0');
  std::ifstream file(path, std::ios::binary);
  if (!file.read(bytes.data(), static_cast<std::streamsize>(size))) {
    return error_with_hint(file.is_open() ? EIO : errno, path);
  }
  return bytes;
}

}  // namespace

std::size_t whole_records_size(std::string_view file) {
  std::size_t whole = 0;
  for (std::size_t at = 0; at + kFragmentHeadBytes <= file.size();) {
    const std::size_t room = kLogBlockBytes - at % kLogBlockBytes;
    if (room < kFragmentHeadBytes) {
      at += room;  // padding
      continue;
    }
    const std::size_t size = kFragmentHeadBytes + base::load_le<std::uint16_t>(file, at + 4);
    if (size > std::min(room, file.size() - at)) {
      break;
    }
    const std::string_view typed = file.substr(at, size).substr(kFragmentHeadBytes - 1);
    if (masked_crc32c(typed) != base::load_le<std::uint32_t>(file, at)) {
      break;
    }
    at += size;
    if (typed.front() != kFirstFragment && typed.front() != kMiddleFragment) {
      whole = at;
    }
  }
  return whole;
}

std::string durable_note(std::uint64_t turn) {
  std::string note(kNoteMagic);
  base::append_le(note, turn);
  const std::uint64_t checksum = base::hash_key(note, 0).low;
  base::append_le(note, checksum);
  return note;
}

std::uint64_t highest_noted_turn(std::string_view bytes) {
  std::uint64_t highest = 0;
  for (std::size_t at = bytes.find(kNoteMagic); at != std::string_view::npos;
       at = bytes.find(kNoteMagic, at + 1)) {
    const auto turn = base::FieldReader(bytes.substr(at + kNoteMagic.size())).le<std::uint64_t>();
    if (turn > highest && bytes.substr(at).starts_with(durable_note(turn))) {
      highest = turn;
    }
  }
  return highest;
}

base::Result<std::vector<TornTail>> find_torn_tails(const std::string& store) {
  // Another MANIFEST than this one was left behind or never finished, and nobody reads it.
  std::string manifest;
  std::getline(std::ifstream(store + "/CURRENT"), manifest);
  std::vector<TornTail> tails;
  std::error_code code;
  for (fs::directory_iterator it(store, code); !code && it != fs::directory_iterator();
       it.increment(code)) {
    const std::string name = it->path().filename();
    if (name != manifest && !name.ends_with(".log")) {
      continue;
    }
    const auto bytes = read_store_file(it->path());
    if (!bytes) {
      return bytes.error();
    }
    const std::size_t keep = whole_records_size(*bytes);
    const std::string_view tail = std::string_view(*bytes).substr(keep);
    if (tail.find_first_not_of('\0') != std::string_view::npos) {
      tails.push_back({.name = name, .keep = keep, .durable = highest_noted_turn(tail)});
    }
  }
  if (code) {
    return error_with_hint(code.value(), store);
  }
  return tails;
}

base::Status copy_without_tails(const std::string& store, const std::vector<TornTail>& tails,
                                const std::string& copy) {
  std::error_code code;
  fs::remove_all(copy, code);
  if (!fs::create_directory(copy, code)) {
    return error_with_hint(code.value(), copy);
  }
  for (fs::directory_iterator it(store, code); !code && it != fs::directory_iterator();
       it.increment(code)) {
    const fs::path to = copy / it->path().filename();
    // Tables are large, and RocksDB never changes one.
    const bool linked = to.extension() == ".sst" && ::link(it->path().c_str(), to.c_str()) == 0;
    if (!linked && it->is_regular_file(code) && !fs::copy_file(it->path(), to, code)) {
      break;
    }
  }
  return code ? error_with_hint(code.value(), copy) : cut_tails(copy, tails);
}

base::Status cut_tails(const std::string& store, const std::vector<TornTail>& tails) {
  for (const TornTail& tail : tails) {
    const std::string path = store + "/" + tail.name;
    const int descriptor = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
    if (descriptor < 0) {
      return error_with_hint(errno, path);
    }
    const bool cut =
        ::ftruncate(descriptor, static_cast<off_t>(tail.keep)) == 0 && ::fsync(descriptor) == 0;
    const int code = errno;
    ::close(descriptor);
    if (!cut) {
      return error_with_hint(code, path);
    }
  }
  return base::ok();
}

}  // namespace brigade::storage
