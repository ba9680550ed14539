// node.conf: any text gives settings, in the order of their lines.
#include <algorithm>

#include "app/config_file.h"
#include "base/text_encoding.h"
#include "fuzz/bytes.h"

using namespace brigade;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto decoded = base::decode_text(fuzz::text(data, size), "file");
  const std::string text = decoded ? *decoded : "";
  const auto lines = 1 + std::count(text.begin(), text.end(), '\n');
  int last = 0;
  for (const app::ConfigSetting& setting : app::parse_config(text)) {
    fuzz::require(setting.line > last && setting.line <= lines);
    last = setting.line;
  }
  return 0;
}
