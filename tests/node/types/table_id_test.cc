#include "node/types/table_id.h"

#include <string>

#include <doctest/doctest.h>

namespace brigade::node::table_id_test {

constexpr KeyHash kKey{.high = 0xab, .low = 0xffff'ffff'ffff'fffe};

TEST_CASE("the names of tables are those that releases have stored") {
  CHECK(TableId::name_of_group("api", 0) == "api");
  CHECK(TableId::name_of_group("api", 0x1f) == "api#@000000000000001f");
  CHECK(TableId::name_of_key({.limit = "api", .key = kKey}) ==
        "api#00000000000000abfffffffffffffffe");
}

TEST_CASE("a table's name tells its limit, and its group or key") {
  const TableId whole("api");
  const TableId group("api#@000000000000001f");
  const TableId own("api#00000000000000abfffffffffffffffe");
  for (const TableId& table : {whole, group, own}) {
    CAPTURE(std::string(table.name));
    CHECK(std::string(table.limit()) == "api");
    CHECK(table.is_of_limit() == (table == whole));
    CHECK(table.is_of_group() == (table == group));
    CHECK(table.is_of_key() == (table == own));
    CHECK(table.group() == (table == group ? 0x1f : 0));
  }
  CHECK(own.key() == kKey);
  CHECK(TableId("api#").key() == KeyHash{});
}

TEST_CASE("the tables of a limit sort before every other limit that begins with its name") {
  for (int c = 1; c < 128; ++c) {
    if (bucket::is_name_char(static_cast<char>(c))) {
      CHECK(TableId::behind_tables("api") <= std::string("api") + static_cast<char>(c));
    }
  }
  CHECK(TableId("api", false) < TableId("api"));
  CHECK(TableId::before_groups("api") < TableId::name_of_group("api", 1));
  CHECK(TableId::name_of_group("api", 1) < TableId::behind_tables("api"));
  CHECK(TableId::name_of_key({.limit = "api", .key = kKey}) < TableId::behind_tables("api"));
}

}  // namespace brigade::node::table_id_test
