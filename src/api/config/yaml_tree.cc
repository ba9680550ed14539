#include "api/config/yaml_tree.h"

#include <algorithm>
#include <istream>
#include <optional>
#include <streambuf>
#include <utility>

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include "api/config/json_events.h"
#include "api/config/yaml_builder.h"
#include "api/config/yaml_error.h"
#include "api/config/yaml_escapes.h"
#include "base/printable.h"
#include "base/text_encoding.h"

namespace brigade::api {
namespace {

// Hands the text to yaml-cpp and passes its events to the builder.
//
// Within `{ }` and `[ ]` yaml-cpp may keep all tokens in memory before it reports the first. So
// this also counts the characters that begin tokens since the last event.
class YamlEvents final : public YAML::EventHandler, private std::streambuf {
 public:
  YamlEvents(std::string text, YamlBuilder& builder)
      : text_(std::move(text)), builder_(builder), wrapped_(wrap_escapes(text_)) {
    // Before an end marker, a quote that is not closed is an error. Before the end of the text it
    // would swallow the rest of the file.
    text_ += text_.ends_with('\n') ? "...\n" : "\n...\n";
  }

  void parse() {
    std::istream input(this);
    YAML::Parser parser(input);
    while (parser.HandleNextDocument(*this)) {
    }
  }

 private:
  using Kind = YamlNode::Kind;

  int_type underflow() override {
    constexpr std::size_t kPart = 4096;
    constexpr std::ptrdiff_t kTokensAheadMax = 500'000;
    const std::size_t size = std::min(kPart, text_.size() - handed_);
    char* const begin = text_.data() + handed_;
    handed_ += size;
    tokens_ahead_ += std::count_if(
        begin, begin + size, [](char c) { return std::string_view(",:[]{}?&*!\"'").contains(c); });
    if (tokens_ahead_ > kTokensAheadMax) {
      throw YamlRefusal{builder_.line(),
                        "expected valid JSON, or YAML with at most 500000 punctuation marks in one "
                        "`{ }` or `[ ]`"};
    }
    setg(begin, begin, begin + size);
    return size == 0 ? traits_type::eof() : traits_type::to_int_type(*begin);
  }

  // Notes an event, and returns its line.
  int line_of(const YAML::Mark& mark, const std::string& tag = {}) {
    // yaml-cpp copies the prefix of a %TAG directive into each tag that uses it.
    constexpr std::size_t kTagMax = 1024;
    if (tag.size() > kTagMax) {
      throw YamlRefusal{mark.line + 1, "expected a tag of at most 1024 bytes"};
    }
    tokens_ahead_ = 0;
    after_comma_ = false;
    return mark.line + 1;
  }

  [[nodiscard]] std::string_view text_at(int position) const {
    return std::string_view(text_).substr(
        std::min(static_cast<std::size_t>(position), text_.size()));
  }

  void OnDocumentStart(const YAML::Mark& mark) override {
    // At a token that begins no value, yaml-cpp reports empty documents without end.
    if (std::exchange(document_at_, mark.pos) == mark.pos) {
      throw YAML::ParserException(mark, "unknown token");
    }
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (std::exchange(after_comma_, false) && builder_.join_at_comma()) {
      return;
    }
    const std::string_view here = text_at(mark.pos);
    const bool written = here.starts_with('~') || here.starts_with("null") ||
                         here.starts_with("Null") || here.starts_with("NULL");
    builder_.add(written ? Kind::kNull : Kind::kBlank, line_of(mark), "", anchor);
  }

  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& value) override {
    const int line = line_of(mark, tag);
    if (tag == "tag:yaml.org,2002:binary") {
      const std::vector<unsigned char> bytes = YAML::DecodeBase64(value);
      builder_.add(Kind::kQuoted, line, std::string(bytes.begin(), bytes.end()), anchor);
      return;
    }
    const std::string unwrapped = wrapped_ ? unwrap_escapes(value) : std::string();
    const std::string& text = wrapped_ ? unwrapped : value;
    if (const std::size_t valid = base::utf8_prefix(text); valid < text.size()) {
      throw YamlRefusal{line, "line " + std::to_string(line) + " is not UTF-8 (it has the byte " +
                                  base::escaped(text.substr(valid, 1)) +
                                  "): save the file as UTF-8"};
    }
    builder_.add(tag == "?" ? Kind::kPlain : Kind::kQuoted, line, text, anchor);
    const std::string_view around = text_at(mark.pos - 2);
    const auto digit = [](char c) { return c >= '0' && c <= '9'; };
    after_comma_ = around.size() > 2 && digit(around[0]) && around[1] == ',' && digit(around[2]);
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    builder_.add_alias(line_of(mark), anchor);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    builder_.open(Kind::kList, line_of(mark, tag), anchor);
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value /*style*/) override {
    builder_.open(Kind::kMap, line_of(mark, tag), anchor);
  }
  void OnSequenceEnd() override { builder_.close(); }
  void OnMapEnd() override { builder_.close(); }

  std::string text_;
  YamlBuilder& builder_;
  bool wrapped_;
  bool after_comma_ = false;  // the latest event was a text such as the 000 of 1,000
  std::size_t handed_ = 0;
  std::ptrdiff_t tokens_ahead_ = 0;
  int document_at_ = -1;
};

// Both parsers take one of these two characters for the end of the text.
void check_no_end_marks(std::string_view text) {
  const std::size_t at = std::min(text.find('\0'), text.find('\4'));
  if (at != std::string_view::npos) {
    const std::string_view before = text.substr(0, at);
    throw YamlRefusal{
        1 + static_cast<int>(std::count(before.begin(), before.end(), '\n')),
        "expected text, got the control character " + base::escaped(text.substr(at, 1))};
  }
}

std::optional<YamlFile> parse_as_json(std::string_view text, const YamlOptions& options) {
  YamlBuilder builder(options);
  return build_from_json(text, builder) ? std::optional(std::move(builder).finish()) : std::nullopt;
}

}  // namespace

std::string binary_scalar(std::string_view bytes) {
  const std::vector<unsigned char> content(bytes.begin(), bytes.end());
  return "!!binary \"" + YAML::EncodeBase64(content.data(), content.size()) + '"';
}

// The one place where exceptions of yaml-cpp and of the builder end.
base::Result<YamlFile> parse_yaml(std::string_view text, const std::string& source,
                                  const YamlOptions& options) {
  const auto decoded = base::decode_text(text, source);
  if (!decoded) {
    return decoded.error();
  }
  YamlBuilder builder(options);
  try {
    std::string content = *decoded;
    check_no_end_marks(content);
    if (auto json = parse_as_json(content, options)) {
      return *std::move(json);
    }
    YamlEvents(std::move(content), builder).parse();
    return std::move(builder).finish();
  } catch (const YamlRefusal& refusal) {
    return base::Error{source + ":" + std::to_string(refusal.line) + ": " + refusal.what};
  } catch (const YAML::Exception& error) {
    // An open quote is noticed far below the line that lacks the other one.
    const bool open_quote = error.msg == YAML::ErrorMsg::DOC_IN_SCALAR;
    return base::Error{base::escaped(yaml_error(
        source, *decoded, error.msg, open_quote ? builder.line() - 1 : error.mark.line))};
  }
}

}  // namespace brigade::api
