// Files of plans: an error with a place, or rows with a key and a plan.
#include <sstream>
#include <string>

#include "bucket/key_terms.h"
#include "fuzz/bytes.h"
#include "recording/plan_file.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::istringstream in{std::string(fuzz::text(data, size))};
  const auto file = recording::read_plan_file(in, "file");
  if (!file) {
    fuzz::require(file.error().message.starts_with("file:"));
    return 0;
  }
  fuzz::require(file->keys->size() <= file->lines.size());
  for (const recording::PlanLine& line : file->lines) {
    fuzz::require(line.line > 1 && !line.key.empty() && line.key.size() <= bucket::kKeyMax &&
                  !line.plan.empty());
  }
  return 0;
}
