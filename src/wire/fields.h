// One list of fields for each type, which serves both directions of the codec:
//
//   void fields(auto io, Is<node::Loan> auto& loan) {
//     FIELD(To, loan.to);
//     FIELD(Amount, loan.amount, tokens);
//   }
//
// `io` is a Writing or a Reading. A macro's first argument is the schema's name of the field, with
// a capital. A list is found through `io` wherever it is declared, and needs no generated code.
// Reading starts from a default value.
//
// Texts, lists and structs lie in a message in the order of their lines, and an empty one has other
// bytes than one that is left out. Replicas hash those bytes: never reorder the lines of a released
// type, and never add or remove an _IF_ANY.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/boxed.h"
#include "base/bytes.h"
#include "base/check.h"
#include "wire/envelope.h"

// Cap'n Proto has only named accessors, hence macros. Some arguments are types or names.
// NOLINTBEGIN(bugprone-macro-parentheses)

// A number, id, text or blob. The third argument is the function of Checks that reads it. Amounts,
// rates and times do not compile without one.
#define FIELD(Name, member, ...)                                               \
  do {                                                                         \
    if constexpr (io.kWrites) {                                                \
      io.at.set##Name(to_wire<decltype(io.at.get##Name())>(member));           \
    } else {                                                                   \
      from_wire(member, __VA_OPT__(io.checks.__VA_ARGS__)(io.at.get##Name())); \
    }                                                                          \
  } while (false)

// An enumerator up to `last`. `what` names an unknown one in the error.
#define CHOICE(Name, member, last, what)                                 \
  do {                                                                   \
    if constexpr (io.kWrites) {                                          \
      io.at.set##Name(static_cast<decltype(io.at.get##Name())>(member)); \
    } else {                                                             \
      member = io.checks.choice(io.at.get##Name(), last, what);          \
    }                                                                    \
  } while (false)

// 128 bits, in the fields NameHigh and NameLow.
#define BITS(Name, member)            \
  do {                                \
    FIELD(Name##High, (member).high); \
    FIELD(Name##Low, (member).low);   \
  } while (false)

// A rate with its parts of a nano-token, in the fields Name and NameParts.
#define EXACT_RATE(Name, member)                                            \
  do {                                                                      \
    if constexpr (io.kWrites) {                                             \
      io.at.set##Name((member).nano_per_second());                          \
      io.at.set##Name##Parts((member).parts());                             \
    } else {                                                                \
      member = io.checks.rate(io.at.get##Name(), io.at.get##Name##Parts()); \
    }                                                                       \
  } while (false)

// A struct, by its own list or by another function.
#define STRUCT(Name, member) STRUCT_BY(Name, member, fields)
#define STRUCT_BY(Name, member, function)                      \
  do {                                                         \
    if constexpr (io.kWrites) {                                \
      function(writing(io.at.init##Name()), member);           \
    } else {                                                   \
      function(reading(io.at.get##Name(), io.checks), member); \
    }                                                          \
  } while (false)

// Structs, texts, ids or numbers. Further arguments go to the list of each struct.
#define LIST(Name, member, ...)                                                         \
  do {                                                                                  \
    if constexpr (io.kWrites) {                                                         \
      write_list(io.at.init##Name(size_of(member)), member __VA_OPT__(, ) __VA_ARGS__); \
    } else {                                                                            \
      read_list(io.at.get##Name(), member, io.checks __VA_OPT__(, ) __VA_ARGS__);       \
    }                                                                                   \
  } while (false)

// These leave the pointer null for an empty or default value, or unless `is_written`.
#define FIELD_IF_ANY(Name, member, ...) \
  UNLESS_NULL(Name, !(member).empty(), FIELD(Name, member, __VA_ARGS__))
#define LIST_IF_ANY(Name, member) UNLESS_NULL(Name, !(member).empty(), LIST(Name, member))
#define STRUCT_IF_ANY(Name, member) STRUCT_IF(Name, member, !is_default(member))
#define STRUCT_IF(Name, member, is_written) UNLESS_NULL(Name, is_written, STRUCT(Name, member))
#define UNLESS_NULL(Name, is_written, ...)               \
  do {                                                   \
    if (io.kWrites ? (is_written) : io.at.has##Name()) { \
      __VA_ARGS__;                                       \
    }                                                    \
  } while (false)

// A struct in an optional, a Boxed or a shared_ptr. None is a null pointer.
#define OPTIONAL(Name, member) \
  UNLESS_NULL(Name, static_cast<bool>(member), STRUCT_BY(Name, member, content_fields))

// Whether an optional has a value, in a Bool. The fields of the value follow under an `if`.
#define FLAG(Name, member)                   \
  do {                                       \
    if constexpr (io.kWrites) {              \
      io.at.set##Name((member).has_value()); \
    } else if (io.at.get##Name()) {          \
      (member).emplace();                    \
    }                                        \
  } while (false)
// An optional number, in the fields HasName and Name.
#define FLAGGED(Name, member, check) \
  do {                               \
    FLAG(Has##Name, member);         \
    if (member) {                    \
      FIELD(Name, *(member), check); \
    }                                \
  } while (false)

// A member of a union: a struct, or Void for an empty Type. Returns from the list if the variant or
// the union has it. Such a list ends with unknown_case.
#define CASE(Name, variant, Type)                         \
  do {                                                    \
    if (auto* const picked = PICK(Name, variant, Type)) { \
      if constexpr (!std::is_empty_v<Type>) {             \
        STRUCT(Name, *picked);                            \
      } else if constexpr (io.kWrites) {                  \
        io.at.set##Name();                                \
      }                                                   \
      return;                                             \
    }                                                     \
  } while (false)
// For other members of a union: points to the alternative if it is the one, else null.
#define PICK(Name, variant, Type) pick<Type>(variant, io.kReads && io.at.is##Name())

// Refuses what was read, unless the condition holds.
#define EXPECT(condition, what)          \
  do {                                   \
    if constexpr (io.kReads) {           \
      io.checks.expect(condition, what); \
    }                                    \
  } while (false)

// NOLINTEND(bugprone-macro-parentheses)

namespace brigade::wire {

// `Type`, which is const when it is written.
template <class T, class Type>
concept Is = std::is_same_v<const T, const Type>;

template <class Builder>
struct Writing {
  static constexpr bool kWrites = true;
  static constexpr bool kReads = false;
  Builder at;
};
template <class Reader>
struct Reading {
  static constexpr bool kWrites = false;
  static constexpr bool kReads = true;
  Reader at;
  Checks& checks;
};

template <class Builder>
Writing<Builder> writing(Builder at) {
  return {at};
}
template <class Reader>
Reading<Reader> reading(Reader at, Checks& checks) {
  return {at, checks};
}

// ---- single values ----

template <class T>
concept IsId = requires(T id) {
  { id.value() } -> std::unsigned_integral;
};

// `Wire` is what the builder's getter returns.
template <class Wire, class T>
auto to_wire(const T& value) {
  if constexpr (std::is_same_v<Wire, capnp::Text::Builder>) {
    return text(value);
  } else if constexpr (Is<T, std::string>) {
    return blob(value);
  } else if constexpr (Is<T, base::Bytes>) {
    return blob(value.view());
  } else if constexpr (Is<T, base::Tokens>) {
    return value.micro();
  } else if constexpr (Is<T, base::Rate>) {
    return value.nano_per_second();
  } else if constexpr (Is<T, base::Duration>) {
    return value.count();
  } else if constexpr (Is<T, base::TimePoint>) {
    return value.time_since_epoch().count();
  } else if constexpr (IsId<T>) {
    return value.value();
  } else {
    return value;
  }
}

template <class T, class Wire>
void from_wire(T& member, Wire value) {
  if constexpr (Is<T, std::string>) {
    member = to_blob(value);
  } else if constexpr (Is<T, base::Bytes>) {
    member = base::Bytes(to_blob(value));
  } else if constexpr (IsId<T>) {
    member = T(value);
  } else {
    member = value;
  }
}

template <class T>
bool is_default(const T& value) {
  return value == T();
}

// ---- lists ----

template <class Items>
unsigned size_of(const Items& items) {
  return static_cast<unsigned>(items.size());
}

template <class List, class Items, class... More>
void write_list(List list, const Items& items, More... more) {
  using Wire = decltype(list[0]);
  unsigned i = 0;
  for (const auto& item : items) {
    if constexpr (requires { typename Wire::Builds; }) {
      fields(writing(list[i++]), item, more...);
    } else {
      list.set(i++, to_wire<Wire>(item));
    }
  }
}

// Appends to `items`.
template <class List, class Items, class... More>
void read_list(List list, Items& items, Checks& checks, More... more) {
  using Item = typename Items::value_type;
  if constexpr (Is<Item, std::string>) {
    get_texts(list, items, checks);
  } else if constexpr (IsId<Item> || std::is_integral_v<Item>) {
    const std::size_t count = checks.items(list.size());
    for (unsigned i = 0; i < count; ++i) {
      items.insert(items.end(), Item{list[i]});
    }
  } else {
    const std::size_t count = checks.items(list.size());
    items.reserve(count);
    for (unsigned i = 0; i < count && checks.ok(); ++i) {
      fields(reading(list[i], checks), items.emplace_back(), more...);
    }
  }
}

// ---- optional structs ----

template <class Builder, class Holder>
void content_fields(Writing<Builder> io, const Holder& holder) {
  fields(io, *holder);
}
template <class Reader, class T>
void content_fields(Reading<Reader> io, std::optional<T>& holder) {
  fields(io, holder.emplace());
}
template <class Reader, class T>
void content_fields(Reading<Reader> io, base::Boxed<T>& holder) {
  T value;
  fields(io, value);
  holder.set(value);
}
template <class Reader, class T>
void content_fields(Reading<Reader> io, std::shared_ptr<const T>& holder) {
  T value;
  fields(io, value);
  holder = std::make_shared<const T>(std::move(value));
}

// ---- unions ----

template <class T, class... Ts>
const T* pick(const std::variant<Ts...>& written, bool /*is_in_message*/) {
  return std::get_if<T>(&written);
}
template <class T, class... Ts>
T* pick(std::variant<Ts...>& read, bool is_in_message) {
  return is_in_message ? &read.template emplace<T>() : nullptr;
}

void unknown_case(auto io, [[maybe_unused]] const char* what) {
  if constexpr (io.kReads) {
    io.checks.refuse_unknown(what, io.at.which());
  } else {
    base::check_failed("every alternative has its CASE", __FILE__, __LINE__);
  }
}

// ---- whole messages ----

// Encodes `value` as the root of a message of type Root.
template <class Root, class Value>
std::string encode_root(const Value& value, Packing packing = Packing::kPlain) {
  return to_bytes(
      [&value](capnp::MessageBuilder& message) {
        fields(writing(message.initRoot<Root>()), value);
      },
      packing);
}

template <class Root, class Value>
base::Result<Value> decode_root(std::string_view bytes) {
  Value value;
  const base::Status status =
      from_bytes(bytes, [&value](capnp::MessageReader& message, Checks& checks) {
        fields(reading(message.getRoot<Root>(), checks), value);
      });
  if (!status) {
    return status.error();
  }
  return value;
}

}  // namespace brigade::wire
