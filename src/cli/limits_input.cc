#include "cli/limits_input.h"

#include <iostream>

#include "api/config/input_file.h"
#include "api/config/limits_file.h"
#include "api/config/number_warnings.h"
#include "cli/answer_text.h"
#include "cli/flags.h"

namespace brigade::cli {

base::Result<std::vector<bucket::LimitSpec>> limits_in(const std::string& file) {
  const std::string name = file == "-" ? "standard input" : file;
  const auto text = file == "-" ? api::read_input(std::cin, name, api::kLimitsFileMaxMib)
                                : api::read_input_file(file, api::kLimitsFileMaxMib);
  if (text) {
    tell({.err = warnings_text(api::number_warnings(*text, name))});
  }
  return text ? api::read_limits(*text, name) : text.error();
}

}  // namespace brigade::cli
