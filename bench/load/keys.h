// The numbers of the keys that a run asks for.
#pragma once

#include <cstdint>
#include <random>
#include <vector>

namespace brigade::load {

enum class Spread : std::uint8_t {
  kUniform,
  kZipf,     // key n is drawn in proportion to 1 / (n + 1)^0.99
  kInOrder,  // each key once, then again from the first
};

class Keys {
 public:
  Keys(std::uint64_t count, Spread spread, std::uint64_t seed);

  std::uint64_t next();

 private:
  std::uint64_t count_;
  Spread spread_;
  std::uint64_t drawn_ = 0;
  std::mt19937_64 random_;
  std::vector<double> summed_weights_;  // only for kZipf
};

}  // namespace brigade::load
