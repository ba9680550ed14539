// A text in half the room of a std::string, for tables with millions of them. Up to 15 bytes
// allocate nothing.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

namespace brigade::base {

class ShortText {
 public:
  ShortText() = default;
  // Requires: the text is shorter than 4 GiB.
  explicit ShortText(std::string_view text) {
    if (text.size() < kBytes) {
      std::ranges::copy(text, bytes_.begin());
      bytes_.back() = static_cast<char>(text.size());
      return;
    }
    const Apart apart{.chars = std::allocator<char>().allocate(text.size()),
                      .size = static_cast<std::uint32_t>(text.size())};
    std::ranges::copy(text, apart.chars);
    std::memcpy(bytes_.data(), &apart, sizeof apart);
    bytes_.back() = kIsApart;
  }
  ShortText(const ShortText& other) : ShortText(other.view()) {}
  ShortText(ShortText&& other) noexcept : bytes_(std::exchange(other.bytes_, {})) {}
  ShortText& operator=(const ShortText& other) {
    *this = ShortText(other);
    return *this;
  }
  ShortText& operator=(ShortText&& other) noexcept {
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~ShortText() {
    if (bytes_.back() == kIsApart) {
      std::allocator<char>().deallocate(apart().chars, apart().size);
    }
  }

  [[nodiscard]] bool empty() const { return bytes_.back() == 0; }
  // Valid until this is changed or moved.
  [[nodiscard]] std::string_view view() const {
    return bytes_.back() == kIsApart
               ? std::string_view(apart().chars, apart().size)
               : std::string_view(bytes_.data(), static_cast<unsigned char>(bytes_.back()));
  }

 private:
  struct Apart {
    char* chars;
    std::uint32_t size;
  };
  static constexpr std::size_t kBytes = 16;
  static constexpr char kIsApart = kBytes;

  [[nodiscard]] Apart apart() const {
    Apart apart{};
    std::memcpy(&apart, bytes_.data(), sizeof apart);
    return apart;
  }

  // The text and then its size, or else an Apart and then kIsApart.
  std::array<char, kBytes> bytes_{};
};

}  // namespace brigade::base
