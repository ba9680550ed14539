// Cap'n Proto messages as bytes: building, and reading what anybody may have sent.
//
// Limits: one traversal of every pointer target (with room for a second look), kNestingMax levels,
// kUnpackedMax words. Exceptions of the library are caught here and nowhere else.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/message.h>
#include <kj/string.h>

#include "base/result.h"
#include "wire/checks.h"
#include "wire/packing.h"

namespace brigade::wire {

constexpr int kNestingMax = 16;
constexpr std::size_t kUnpackedMax = std::size_t{8} << 20U;  // words

std::string to_bytes(capnp::MessageBuilder& message, Packing packing);
// Lets `fill` build a message, and returns its bytes.
std::string to_bytes(const std::function<void(capnp::MessageBuilder&)>& fill, Packing packing);

// Reads a message with `read`, which reports to the Checks. An error says what is wrong with the
// bytes; nothing that `read` yielded may be used then.
base::Status from_bytes(std::string_view bytes,
                        const std::function<void(capnp::MessageReader&, Checks&)>& read);

// Packed bytes may stand for a thousand times their size. What nodes ask before they know each
// other is never packed, and must be refused if it is.
bool is_packed(std::string_view bytes);

// ---- texts and blobs ----
inline kj::StringPtr text(const std::string& value) {
  return {value.c_str(), value.size()};
}
inline kj::ArrayPtr<const kj::byte> blob(std::string_view value) {
  return {reinterpret_cast<const kj::byte*>(value.data()), value.size()};
}
template <class TextReader>
std::string to_text(TextReader value) {
  return {value.begin(), value.size()};
}
template <class DataReader>
std::string to_blob(DataReader value) {
  return {reinterpret_cast<const char*>(value.begin()), value.size()};
}
template <class List>
void get_texts(List list, std::vector<std::string>& texts, Checks& checks) {
  const std::size_t count = checks.items(list.size());
  for (unsigned i = 0; i < count; ++i) {
    texts.push_back(to_text(list[i]));
  }
}

}  // namespace brigade::wire
