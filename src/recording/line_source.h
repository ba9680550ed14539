// The lines of a file of any length, in UTF-8. The file may be compressed with gzip, may be in
// UTF-16 or UTF-32, and may end its lines with LF, CRLF or CR. Memory does not grow with the file.
#pragma once

#include <cstddef>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/text_encoding.h"

namespace brigade::recording {

constexpr std::size_t kLineBytesMax = std::size_t{1} << 20U;

class Gunzip;

class LineSource {
 public:
  // Requires: `in` outlives this.
  explicit LineSource(std::istream& in);
  ~LineSource();

  // The next line without its end, valid until the next call; nullopt at the end of the file.
  base::Result<std::optional<std::string_view>> next();

 private:
  // Appends more text to `text_`, or sets `ended_`.
  base::Status fill();

  std::istream& in_;
  std::unique_ptr<Gunzip> gunzip_;
  std::optional<base::TextDecoder> decoder_;
  bool ended_ = false;
  bool after_return_ = false;  // the last line ended with CR, so an LF may follow
  std::string text_;
  std::size_t at_ = 0;  // where the next line begins in `text_`
};

}  // namespace brigade::recording
