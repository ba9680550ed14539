// The grammar of values: any text gives a value in its range, or a reason.
#include "base/duration_text.h"
#include "base/text_encoding.h"
#include "base/value_text.h"
#include "fuzz/bytes.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text = fuzz::text(data, size);
  const auto whole = base::parse_whole(text, -5, 5000);
  fuzz::require(whole ? *whole >= -5 && *whole <= 5000 : !whole.error().message.empty());
  const auto duration = base::read_period(text);
  fuzz::require(!duration || *duration >= base::Duration::zero());
  const auto rate = base::parse_rate(text);
  fuzz::require(!rate || (rate->amount >= base::Tokens{} && rate->period >= base::milliseconds(1)));
  // No text has a meaning in both.
  fuzz::require(!rate || !duration || *duration == base::Duration::zero());
  (void)base::parse_size(text);
  (void)base::parse_fraction(text);
  (void)base::parse_boolean(text);
  (void)base::without_times(text);
  fuzz::require(base::point_warning(text).empty() || base::has_doubtful_point(text));
  (void)base::octal_reading(text);
  const auto decoded = base::decode_text(text, "file");
  fuzz::require(!decoded || decoded->size() <= 2 * size);
  return 0;
}
