// RocksDB calls these functions of std::string, and has no copy of its own. Optimised code inlines
// some of them everywhere, so the linker would otherwise take a copy that was compiled with -O0.
#include <string>

template class std::basic_string<char>;
