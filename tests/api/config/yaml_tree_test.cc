#include "api/config/yaml_tree.h"

#include <string>

#include <doctest/doctest.h>

namespace brigade::api::yaml_tree_test {

using namespace std::string_literals;

std::string written(const YamlNode& node) {
  std::string text(node.text());
  for (const YamlNode& item : node.items()) {
    text += (text.empty() ? "" : " ") + written(item);
  }
  for (const YamlEntry& entry : node.entries()) {
    text += (text.empty() ? "" : " ") + written(entry.key) + "=" + written(entry.value);
  }
  return node.is_list() ? "[" + text + "]" : node.is_map() ? "{" + text + "}" : text;
}

// All documents, or the error.
std::string tree_of(const std::string& text, const YamlOptions& options = {}) {
  const auto file = parse_yaml(text, "f", options);
  if (!file) {
    return file.error().message;
  }
  std::string all;
  for (const YamlNode& document : file->documents) {
    all += written(document);
  }
  return all;
}

std::string times(std::size_t count, const std::string& text) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) {
    all += text;
  }
  return all;
}

TEST_CASE("every document is read, and empty ones are skipped") {
  CHECK(tree_of("---\n# from a template\n---\nx: 1\n...\n---\ny: 2\n---\n") == "{x=1}{y=2}");
  CHECK(tree_of("{\"x\": 1}\n{\"y\": 2}\n") == "{x=1}{y=2}");
  CHECK(tree_of("x: 1\n---\ny: [\n").starts_with("f:3: "));
  CHECK(tree_of("{x: 1}\n, \n").starts_with("f:2: "));
}

TEST_CASE("nothing swallows the rest of a file") {
  CHECK(tree_of("# comment\rx: 1\ry: 2\r") == "{x=1 y=2}");
  CHECK(tree_of("x: 1\ny: \"open\nz: 3\n").starts_with("f:2: expected a closing quote"));
  CHECK(tree_of("x: 1\n\4y: 2\n").starts_with("f:2: expected text"));
  CHECK(tree_of("{\"x\": 1}\n\0{\"y\": 2}"s).starts_with("f:2: expected text"));
}

TEST_CASE("a text that is not UTF-8 is refused with its line; a comment is not") {
  CHECK(tree_of("x: 1\nZ\xFCrich: 2\n") ==
        "f:2: line 2 is not UTF-8 (it has the byte \\xfc): save the file as UTF-8");
  CHECK(tree_of("{\n\"x\":\n\"\xE9\"}").starts_with("f:3: line 3 is not UTF-8"));
  CHECK(tree_of("# Z\xFCrich\nx: 1\n") == "{x=1}");
  CHECK(tree_of("x: " + binary_scalar("Z\xFCrich")) == "{x=Z\xFCrich}");
}

TEST_CASE("a no-break space is named as the cause of a syntax error") {
  CHECK(tree_of("x:\u00a01\ny: 2\n").find("line 1 has a no-break space") != std::string::npos);
}

TEST_CASE("escapes of other tools count in double quotes only") {
  CHECK(tree_of(R"({"x": "\ud83d\ude80"})") == "{x=\U0001F680}");
  CHECK(tree_of(R"(x: "go \uD83D\uDE80\_\N")") == "{x=go \U0001F680\u00a0\xC2\x85}");
  CHECK(tree_of(R"(['\ud83d\ude80', a\_b, "\\_"])") == R"([\ud83d\ude80 a\_b \_])");
  CHECK(tree_of(R"(x: "\ud83d")").starts_with("f:1: "));
}

TEST_CASE("JSON keeps its lines, and may have comments and long keys") {
  const auto file = parse_yaml("{ // note\n \"x\": 1,\n \"y\": 2.50\n}", "f");
  REQUIRE(file);
  const auto entries = file->documents.front().entries();
  REQUIRE(entries.size() == 2);
  CHECK(entries[0].value.line() == 2);
  CHECK(entries[1].value.line() == 3);
  CHECK(entries[1].value.text() == "2.50");
  const std::string key(2000, 'k');
  CHECK(tree_of("{\"" + key + "\": true}") == "{" + key + "=true}");
}

TEST_CASE("in a merge, the map's own keys win, then those of the earlier source") {
  CHECK(tree_of("[&p {x: 1, y: 1}, &q {y: 2, z: 2}, {<<: [*p, *q], x: 0}, {'<<': 3}]") ==
        "[{x=1 y=1} {y=2 z=2} {x=0 y=1 z=2} {<<=3}]");
  CHECK(tree_of("x: 1\n<<: 5\n").starts_with("f:2: expected an alias of fields"));
}

TEST_CASE("a comma within a number does not split it in braces") {
  CHECK(tree_of("{x: 2,500/s, y: 1,000,000, z: 1, 5}") == "{x=2,500/s y=1,000,000 z=1 5=}");
  CHECK(tree_of("{x: 1,2: 3}") == "{x=1 2=3}");
}

TEST_CASE("each bound is named when a text exceeds it") {
  CHECK(tree_of(times(200, "[")).ends_with("nested at most 128 deep"));
  CHECK(tree_of(times(200, "{\"x\":")).ends_with("nested at most 128 deep"));
  CHECK(tree_of("&loop [*loop]") == "f:1: expected no alias inside the value of its own anchor");
  std::string laughs = "- &a0 [x, x]\n";
  for (int i = 1; i < 40; ++i) {
    laughs +=
        "- &a" + std::to_string(i) + " [" + times(2, "*a" + std::to_string(i - 1) + ",") + "]\n";
  }
  CHECK(tree_of(laughs).find("aliases and merge keys that add at most") != std::string::npos);
  CHECK(tree_of("- &a " + std::string(100'000, 'x') + "\n" + times(400, "- *a\n"))
            .ends_with("32 MiB of text"));
  CHECK(tree_of("{\"x\": [" + times(250'000, "1,") + "1]}").ends_with("in one list or map"));
  CHECK(tree_of("[" + times(510'000, ",")).find("500000 punctuation marks") != std::string::npos);
  CHECK(tree_of("l: [1, 2]\n---\nm: [1, 2]\nl:\n- 3\n- 4\n", {.counted = "l", .most = 3}) ==
        "f:6: expected at most 3 l");
}

}  // namespace brigade::api::yaml_tree_test
