// A value that takes only a pointer's room while it is T{}. Copies share it and allocate nothing.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

namespace brigade::base {

template <class T>
class Boxed {
 public:
  Boxed() = default;
  Boxed(const Boxed& other) : box_(other.box_.get()) {
    if (box_) {
      ++box_->owners;
    }
  }
  Boxed(Boxed&&) noexcept = default;
  Boxed& operator=(const Boxed& other) {
    *this = Boxed(other);
    return *this;
  }
  Boxed& operator=(Boxed&&) noexcept = default;
  ~Boxed() = default;

  // Copies keep the value that they have.
  void set(const T& value) { box_.reset(value == T{} ? nullptr : new Box{value}); }
  // False: it is T{}.
  explicit operator bool() const { return box_ != nullptr; }
  const T& operator*() const { return box_ ? box_->value : kEmpty; }
  const T* operator->() const { return &**this; }
  friend bool operator==(const Boxed& a, const Boxed& b) { return a.box_ == b.box_ || *a == *b; }

 private:
  // A std::shared_ptr would take the room of two pointers.
  struct Box {
    const T value;
    std::atomic<std::size_t> owners = 1;
  };
  struct Release {
    void operator()(Box* box) const {
      if (--box->owners == 0) {
        delete box;
      }
    }
  };

  static inline const T kEmpty{};
  std::unique_ptr<Box, Release> box_;
};

}  // namespace brigade::base
