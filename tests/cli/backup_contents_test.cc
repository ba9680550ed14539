#include "cli/backup_contents.h"

#include <string>

#include <doctest/doctest.h>

namespace brigade::cli::backup_contents_test {

TEST_CASE("a backup names each limit whose use a lost leader has left incomplete") {
  BackupContents contents;
  contents.add({.usage = {{.limit = "exact"}}});
  CHECK(contents.warnings().empty());
  contents.add({.usage = {{.limit = "calls", .present = {.losses = 1}},
                          {.limit = "mails", .previous = {.recovered = true}}}});
  const std::string warnings = contents.warnings();
  CHECK(warnings.starts_with("brigade: calls: a leader was lost"));
  CHECK(warnings.find("\nbrigade: mails: ") != std::string::npos);
  CHECK(warnings.find("exact") == std::string::npos);
}

}  // namespace brigade::cli::backup_contents_test
