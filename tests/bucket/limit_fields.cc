// Prints the rows of bucket/simple_fields.h for scripts/references, with tabs between the columns:
// name, type, default, least, most, prerequisite and meaning.
#include <cstdint>
#include <iostream>
#include <variant>

#include "bucket/simple_fields.h"

int main() {
  using brigade::base::Tokens;
  using brigade::bucket::LimitSpec;
  const LimitSpec defaults;
  for (const auto& field : brigade::bucket::simple_fields()) {
    std::cout << field.name << '\t';
    if (const auto* flag = std::get_if<bool LimitSpec::*>(&field.member)) {
      std::cout << "boolean\t" << (defaults.**flag ? "true" : "false") << "\t0\t0";
    } else if (const auto* count = std::get_if<std::int64_t LimitSpec::*>(&field.member)) {
      std::cout << "integer\t" << defaults.**count << '\t' << field.least << '\t' << field.most;
    } else if (const auto* tokens = std::get_if<Tokens LimitSpec::*>(&field.member)) {
      std::cout << "tokens\t" << (defaults.**tokens).floor() << "\t0\t"
                << Tokens::kMaxMicro / Tokens::kMicro;
    }
    std::cout << '\t' << field.needs.what << '\t' << field.meaning << '\n';
  }
}
