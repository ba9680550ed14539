// A value that takes only a pointer's room while it is T{}. Copies are deep.
#pragma once

#include <memory>

namespace brigade::base {

template <class T>
class Boxed {
 public:
  Boxed() = default;
  Boxed(const Boxed& other) : value_(other ? std::make_unique<T>(*other) : nullptr) {}
  Boxed(Boxed&&) noexcept = default;
  Boxed& operator=(const Boxed& other) {
    *this = Boxed(other);
    return *this;
  }
  Boxed& operator=(Boxed&&) noexcept = default;
  ~Boxed() = default;

  void set(const T& value) { value_ = value == T{} ? nullptr : std::make_unique<T>(value); }
  // False: it is T{}.
  explicit operator bool() const { return value_ != nullptr; }
  const T& operator*() const { return value_ ? *value_ : kEmpty; }
  const T* operator->() const { return &**this; }
  friend bool operator==(const Boxed& a, const Boxed& b) { return (!a && !b) || *a == *b; }

 private:
  static constexpr T kEmpty{};
  std::unique_ptr<T> value_;
};

}  // namespace brigade::base
