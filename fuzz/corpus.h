// The first inputs of a fuzzer: FOLDER/TARGET/seedNUMBER.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>

namespace brigade::fuzz {

class Corpus {
 public:
  Corpus(const std::string& root, const char* target) : folder_(root + "/" + target) {
    std::filesystem::create_directories(folder_);
  }
  void add(const std::string& bytes) {
    std::ofstream(folder_ + "/seed" + std::to_string(next_++), std::ios::binary) << bytes;
  }

 private:
  std::string folder_;
  int next_ = 0;
};

// For every fuzzer, long lists of small things. Its longest seed has the size that the product
// allows, and scripts/fuzz lets inputs grow to that.
void write_long_seeds(const std::string& root);

}  // namespace brigade::fuzz
