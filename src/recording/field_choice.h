// Chooses which fields of a record hold its time, its key and its amount: those that the user
// named, or else those with the usual names.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "recording/read_options.h"

namespace brigade::recording {

// A trace has requests with a key and a cost. A series has samples with a value.
enum class Content { kTrace, kSeries };

struct Field {
  std::string name;
  std::string value;
};

enum class Role { kTime, kKey, kAmount, kPriority };

struct Match {
  std::size_t index = 0;  // among the fields
  std::size_t rank = 0;   // 0 is the best
};

class FieldChooser {
 public:
  // Requires: `options` outlives this.
  FieldChooser(Content content, const ReadOptions& options)
      : content_(content), options_(options) {}

  // The best field for the role. Of several fields with the name of a time, one that holds a date
  // is better than one that holds a small number, which is probably a duration.
  [[nodiscard]] std::optional<Match> find(Role role, std::span<const Field> fields) const;

  // The indices of the fields whose sum is the amount that the user named. An amount that is a
  // position may be any of the first `positions` fields.
  [[nodiscard]] base::Result<std::vector<std::size_t>> named_amounts(
      std::span<const Field> fields, std::size_t positions = 0) const;

  [[nodiscard]] Content content() const { return content_; }
  [[nodiscard]] const ReadOptions& options() const { return options_; }
  // What the user named for the role, or nothing.
  [[nodiscard]] const std::string& named(Role role) const;
  [[nodiscard]] bool names_any() const;
  // "time", "key", "priority", and "cost" or "value".
  [[nodiscard]] const char* word(Role role) const;
  // "no time field among a, b, c: name it with --time-field".
  [[nodiscard]] std::string missing(Role role, std::span<const Field> fields) const;

 private:
  [[nodiscard]] std::optional<std::size_t> rank(Role role, const Field& field) const;

  Content content_;
  const ReadOptions& options_;
};

// A name without letter case and punctuation.
std::string letters_of(std::string_view name);
// A field's name without letter case, punctuation and unit: "Start Time (ms)" is "starttime".
std::string name_stem(std::string_view name);
// The unit of time that a word such as "ms" or "Minutes" names; 0 if it names none.
base::Duration unit_called(std::string_view word);
// The unit in a name such as `t_s`, `time_ms` or `Time (min)`; 0 if it has none.
base::Duration unit_in_name(std::string_view name);
// Whether a field of this name holds a client's address, whose port is no part of the key.
bool is_address_field(std::string_view name);
// The index that a field such as "3" stands for.
std::optional<std::size_t> position_in(std::string_view field);
// Whether the text is a date or a number.
bool is_time(std::string_view text);
// 'text', escaped and cut, for a message.
std::string excerpt(std::string_view text);
// "'a', 'b', 'c'", or the first of very many.
std::string listed_names(std::span<const Field> fields);

}  // namespace brigade::recording
