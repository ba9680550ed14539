// Every commit compiles this file anew: it knows what --version prints, like
// "brigade 0.1.0 (1e381cc0de, 2026-12-20, x86_64)".
#include "build_commit.h"
#include "program/program.h"

// Settings of jemalloc. Free memory goes back to the system after 1 s, not 10 s. That happens only
// in an arena that is in use: with one for all threads, also after RocksDB's have gone to sleep.
extern "C" const char* malloc_conf;
const char* malloc_conf = "dirty_decay_ms:1000,narenas:1";

int main(int argc, char** argv) {
  return brigade::program::run_program(
      argc, argv, "brigade " BRIGADE_VERSION " (" BRIGADE_COMMIT ", " BRIGADE_PROCESSOR ")");
}
