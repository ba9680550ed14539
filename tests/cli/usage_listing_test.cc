#include "cli/usage_listing.h"

#include <algorithm>
#include <string>

#include <doctest/doctest.h>

#include "cli/table.h"

namespace brigade::cli::usage_listing_test {
namespace {

using Format = UsageListing::Format;

json page_of(json keys, const char* note = nullptr) {
  return {{"limit", "calls"},
          {"source", "windows"},
          {"window", {{"begins_ms", 0}, {"ends_ms", 86'400'000}}},
          {"exact", note == nullptr},
          {"notes", note == nullptr ? json::array() : json::array({note})},
          {"keys", std::move(keys)}};
}

json key_of(const json& key, int used) {
  return {{"key", key},  {"hash", "00ff"},      {"used", used},          {"error", 0},
          {"quota", 10}, {"previous", nullptr}, {"remaining", 10 - used}};
}

}  // namespace

TEST_CASE("a key in CSV stays text in a spreadsheet") {
  CHECK(csv_key("acme") == R"("acme")");
  CHECK(csv_key("=1+1") == R"("'=1+1")");
  CHECK(csv_key("+49") == R"("'+49")");
  CHECK(csv_key("-1") == R"("'-1")");
  CHECK(csv_key("@a") == R"("'@a")");
  CHECK(csv_key("  =a") == R"("'  =a")");
  CHECK(csv_key("'a") == R"("''a")");
  CHECK(csv_key("\t=a") == R"("\t=a")");
  CHECK(csv_key("\r=a").starts_with("\"\\"));
  CHECK(csv_key("a\",=b\n") == R"("a"",=b\n")");
  CHECK(csv_key("\xff") == R"("\xff")");
}

TEST_CASE("a key in CSV stays text in a spreadsheet that splits at semicolons") {
  CHECK(csv_key("a;=1+1;b") == R"("a;'=1+1;b")");
  CHECK(csv_key(";+1;-1;;@a") == R"(";'+1;'-1;;'@a")");
  CHECK(csv_key("a; =1") == R"("a;' =1")");
  CHECK(csv_key("a;\"=1") == R"("a;'""=1")");
  CHECK(csv_key("a;'=1") == R"("a;''=1")");
  CHECK(csv_key("a;b=1;") == R"("a;b=1;")");
}

TEST_CASE("a bill has the dates and figures of one window, and the keys that were used in it") {
  json page = page_of({key_of("ann", 3), key_of("bob", 2)});
  const auto bill = [&](Format format) {
    UsageListing listing(format);
    CHECK(listing.add(page).empty());
    return listing.finish();
  };
  CHECK(bill(Format::kCurrentBill)
            .out.ends_with(R"("bob",00ff,1970-01-01T00:00:00Z,1970-01-02T00:00:00Z,2,0,0,0,,)"
                           "\n"));
  CHECK(bill(Format::kPreviousBill).err == "calls: It had no window before this one.\n");
  page["keys"][0].update({{"previous", 15}, {"previous_credit_used", 4}, {"previous_overage", 1}});
  page["previous_window"] = page["window"];
  page["window"] = {{"begins_ms", 86'400'000}, {"ends_ms", 172'800'000}};
  CHECK(bill(Format::kPreviousBill).out ==
        R"("calls","ann",00ff,1970-01-01T00:00:00Z,1970-01-02T00:00:00Z,15,0,4,1,,)"
        "\n");
  page["keys"][0].update({{"previous_terms", {{"plan", "=gold"}, {"quota", 10}}},
                          {"previous_window", {{"begins_ms", 1000}, {"ends_ms", 2000}}}});
  CHECK(bill(Format::kPreviousBill).out ==
        R"("calls","ann",00ff,1970-01-01T00:00:01Z,1970-01-01T00:00:02Z,15,0,4,1,"'=gold",10)"
        "\n");
}

TEST_CASE("the limits of a bill may have different calendars, but no window may end between them") {
  const auto window = [](int begins_ms, int ends_ms) {
    return json{{"window", {{"begins_ms", begins_ms}, {"ends_ms", ends_ms}}}};
  };
  SharedTime billed_at;
  CHECK(billed_at.narrow_to(window(0, 30)));
  CHECK(billed_at.narrow_to(window(10, 11)));
  CHECK(billed_at.narrow_to(window(5, 35)));
  CHECK_FALSE(billed_at.narrow_to(window(11, 12)));
}

TEST_CASE("CSV doubles the backslashes only of a key that needs escapes") {
  CHECK(csv_key("CORP\\ann") == R"("CORP\ann")");
  CHECK(csv_key("\\\\Zoë\\n\\") == R"("\\Zoë\n\")");
  CHECK(csv_key("a\\\n") == R"("a\\\n")");
  CHECK(csv_key("a\\\xff") == R"("a\\\xff")");
}

TEST_CASE("in a table, a key with a backslash does not look like one with a control character") {
  Table table({{"KEY"}});
  table.row({shown_key("a\\n")});
  table.row({shown_key("a\n")});
  CHECK(table.text() == "KEY\na\\\\n\na\\n\n");
}

TEST_CASE("a table of use is sorted over its pages, and says how exact it is") {
  UsageListing listing(Format::kTable);
  json soon = key_of("ann\x1b", 6);
  soon["runs_out_ms"] = 3'600'000;
  CHECK(listing.add(page_of({key_of(nullptr, 1), soon})).empty());
  CHECK(listing.add(page_of(json::array({key_of("bob", 10)}))).empty());
  CHECK(listing.finish().out ==
        "calls, window from 1970-01-01 00:00 to 1970-01-02 00:00 UTC\n"
        "KEY          USED  PREVIOUS  QUOTA  LEFT  RUNS OUT\n"
        "bob            10         -     10     0  used up\n"
        "ann\\u001b       6         -     10     4  1970-01-01 01:00\n"
        "(hash 00ff)     1         -     10     9  -\n"
        "These figures are exact.\n");
}

TEST_CASE("a long listing is printed in parts, as one document with the notes of all pages") {
  const json many(UsageListing::kSortedMax, key_of("a", 1));
  for (const Format format : {Format::kJson, Format::kCsv}) {
    UsageListing listing(format);
    std::string out = listing.add(page_of(many));
    out += listing.add(page_of(json::array({key_of("b", 2)}), "A note."));
    CHECK(listing.has_printed());
    out += listing.add(page_of(json::array(), "A note."));
    const Outcome rest = listing.finish();
    out += rest.out;
    if (format == Format::kCsv) {
      CHECK(std::ranges::count(out, '\n') == UsageListing::kSortedMax + 2);
      CHECK(out.ends_with("\"b\",00ff,2,0,,,10,8,,1970-01-01T00:00:00Z,1970-01-02T00:00:00Z\n"));
      CHECK(rest.err == "A note.\n");
    } else {
      const json all = json::parse(out);
      CHECK(all["keys"].size() == UsageListing::kSortedMax + 1);
      CHECK((all["exact"] == false && all["notes"] == json::array({"A note."})));
    }
  }
}

}  // namespace brigade::cli::usage_listing_test
