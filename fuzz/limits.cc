// Limits files: a text is refused with a place and a reason, or every limit in it makes sense
// and is read back from what `limit get` writes.
#include "api/config/limits_file.h"
#include "api/config/number_warnings.h"
#include "api/http/json_limits.h"
#include "fuzz/bytes.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  (void)api::number_warnings(fuzz::text(data, size), "file");
  const auto limits = api::read_limits(fuzz::text(data, size), "file");
  if (!limits) {
    fuzz::require(limits.error().message.starts_with("file:"));
    return 0;
  }
  for (const bucket::LimitSpec& limit : *limits) {
    fuzz::require(bucket::validate(limit).has_value());
  }
  const auto again = api::read_limits(api::limits_yaml(*limits), "file");
  fuzz::require(again && *again == *limits);
  return 0;
}
