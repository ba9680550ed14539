#include "recording/access_log.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>

#include "recording/date_text.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

using Words = std::vector<std::string_view>;
constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::size_t kWordsMax = 1000;

// Where the quote that opens at `open` closes. Servers write a quote inside it as \".
std::size_t closing_quote(std::string_view text, std::size_t open) {
  std::size_t at = open + 1;
  while (at < text.size() && text[at] != '"') {
    at += text[at] == '\\' ? 2U : 1U;
  }
  return std::min(at, text.size());
}

// The words keep their quotes and brackets.
Words split_words(std::string_view text) {
  const auto is_blank = [&](std::size_t at) { return text[at] == ' ' || text[at] == '\t'; };
  Words words;
  words.reserve(8);
  for (std::size_t at = 0; at < text.size() && words.size() < kWordsMax; ++at) {
    if (is_blank(at)) {
      continue;
    }
    const std::size_t begin = at;
    if (text[at] == '[' || text[at] == '{') {
      at = std::min(text.find(text[at] == '[' ? ']' : '}', at), text.size());
    }
    for (; at < text.size() && !is_blank(at); ++at) {
      if (text[at] == '"' && (at == begin || text[at - 1] == '=')) {
        at = closing_quote(text, at);
      }
    }
    words.push_back(text.substr(begin, at - begin));
  }
  return words;
}

std::string_view unwrapped(std::string_view word) {
  const bool wrapped = (word.starts_with('"') && word.ends_with('"')) ||
                       (word.starts_with('[') && word.ends_with(']'));
  return wrapped && word.size() >= 2 ? word.substr(1, word.size() - 2) : word;
}

std::string_view word_at(const Words& words, std::size_t index) {
  return index < words.size() ? words[index] : std::string_view();
}

bool is_ipv4(std::string_view text) {
  return std::count(text.begin(), text.end(), '.') == 3 &&
         std::all_of(text.begin(), text.end(), [](char c) { return is_digit(c) || c == '.'; });
}

// Enough to tell an address from a host name, a time of day or an address with its port.
bool is_address(std::string_view word) {
  word = word.substr(0, word.find(','));
  return is_ipv4(word) ||
         (word.find_first_not_of("0123456789abcdefABCDEF:.") == kNowhere &&
          (word.find("::") != kNowhere || std::count(word.begin(), word.end(), ':') == 7));
}

bool is_quoted_word(std::string_view word) {
  return word.starts_with('"');
}

// "GET /a HTTP/1.1"
bool is_request(std::string_view word) {
  const std::size_t method_ends = word.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ-", 1);
  return is_quoted_word(word) && method_ends > 3 && method_ends != kNowhere &&
         word[method_ends] == ' ';
}

// Logs write "-" for a number that they lack.
bool is_count(std::string_view word) {
  return word == "-" || (!word.empty() && std::all_of(word.begin(), word.end(), is_digit));
}

bool is_status(std::string_view word) {
  return is_count(word) && (word.size() == 3 || word == "-" || word == "0");
}

// A host or other words may stand between the time and the request. What a client sent in place of
// a request is known by the status after it. Past the end if there is none.
std::size_t request_among(const Words& words) {
  const auto request = std::find_if(words.begin(), words.end(), is_request);
  const auto usual = static_cast<std::size_t>(request - words.begin());
  const auto has_status = [&](std::size_t at) {
    const std::string_view next = word_at(words, at + 1);
    return next != "-" && next != "\"-\"" && is_status(unwrapped(next));
  };
  if (request != words.end() && has_status(usual)) {
    return usual;
  }
  for (std::size_t i = 0; i < usual; ++i) {
    if ((is_quoted_word(words[i]) || (i == 0 && words[i] == "-")) && has_status(i)) {
      return i;
    }
  }
  return usual;
}

// Syslog names the sending host before a tag such as `nginx[9]:`, and that host is no client.
Words without_syslog_prefix(Words words) {
  const auto tag = std::find_if(words.begin(), words.end(), [](std::string_view word) {
    return word.ends_with(':') && !is_address(word);
  });
  constexpr std::ptrdiff_t kTagClientIdentUser = 4;
  if (words.end() - tag >= kTagClientIdentUser) {
    words.erase(words.begin(), tag + 1);
  }
  return words;
}

// `words` stand before the time: `client ident user`, perhaps behind a virtual host or a prefix. A
// user's name may have blanks, and the client may be a list of addresses.
std::size_t client_among(const Words& words) {
  if (is_address(words.front())) {
    return 0;
  }
  std::size_t usual = words.size() < 3 ? 0 : words.size() - 3;
  while (usual > 0 && words[usual - 1].ends_with(',')) {
    --usual;
  }
  if (is_address(words[usual])) {
    return usual;
  }
  if (word_at(words, 1) == "-") {
    return 0;
  }
  const auto address = std::find_if(words.begin(), words.end(), is_address);
  return address == words.end() ? usual : static_cast<std::size_t>(address - words.begin());
}

// One line, split at its time in brackets.
class AccessLine {
 public:
  AccessLine(std::string_view before, std::string_view after, bool details,
             std::vector<Field>& fields)
      : before_(without_syslog_prefix(split_words(before))),
        after_(after),
        details_(details),
        fields_(fields) {}

  bool add_fields(std::string_view time) {
    const bool has_request = after_.starts_with(" \"");
    const bool is_iso = time.find('/') == kNowhere;
    const bool has_client = std::any_of(before_.begin(), before_.end(), is_address);
    if (is_iso && has_request && add_envoy_fields(has_client)) {
      return true;
    }
    if (before_.empty() || (is_iso && !has_client)) {
      return false;
    }
    if (!is_iso && time.find(' ') == kNowhere && !has_request) {
      return add_haproxy_fields();
    }
    return (has_request || !is_iso) &&
           ((!has_request && !has_client_before() && add_s3_fields()) || add_common_fields());
  }

 private:
  void add(const char* name, std::string_view value) {
    fields_.push_back({.name = name, .value = std::string(value)});
  }

  [[nodiscard]] bool has_client_before() const {
    const std::size_t client = client_among(before_);
    return is_address(before_[client]) &&
           (client + 1 == before_.size() || before_[client + 1] == "-");
  }

  void add_request(std::string_view request) {
    const Words parts = split_words(unwrapped(request));
    const std::string_view target = word_at(parts, 1);
    add("method", word_at(parts, 0));
    add("path", target.substr(0, target.find('?')));
  }

  void add_details(std::string_view request, std::string_view status, std::string_view bytes) {
    add_request(request);
    add("status", status);
    add("bytes", bytes);
  }

  // client ident user [time] ... "request" status bytes ...
  // A field that is not in its place is left out, so that a flag which names it stops the reading.
  bool add_common_fields() {
    add("client", unwrapped(before_[client_among(before_)]));
    if (!details_) {
      return true;
    }
    add("user", before_.size() >= 3 ? unwrapped(before_.back()) : "");
    const Words words = split_words(after_);
    const std::size_t request = request_among(words);
    const std::string_view status = unwrapped(word_at(words, request + 1));
    const std::string_view bytes = unwrapped(word_at(words, request + 2));
    if (request < words.size()) {
      add_request(words[request]);
    }
    if (is_status(status)) {
      add("status", status);
    }
    if (is_status(status) && is_count(bytes)) {
      add("bytes", bytes);
    }
    return true;
  }

  // The client follows the time, as in S3's log:
  // owner bucket [time] client requester id operation object "request" status error bytes ...
  bool add_s3_fields() {
    const Words words = split_words(after_);
    const std::string_view request = word_at(words, 5);
    const bool is_s3 =
        (request.starts_with('"') || request == "-") && words[3].find('.') != kNowhere;
    if (!is_address(word_at(words, 0)) && !(is_s3 && words[0] == "-")) {
      return false;
    }
    add("client", words[0]);
    if (details_ && is_s3) {
      add("user", words[1]);
      add_details(request, word_at(words, 6), word_at(words, 8));
    }
    return true;
  }

  // [time] "request" status ... received sent duration upstream-time "forwarded-for" "agent" "id"
  // "authority" "upstream". Istio goes on: cluster upstream-local local remote ...
  // Behind an address it may as well be a common log, which has a size in place of Envoy's flags.
  bool add_envoy_fields(bool follows_address) {
    const Words words = split_words(after_);
    constexpr std::size_t kFirstPlace = 7;
    constexpr std::size_t kToRemote = 8;
    std::size_t forwarded = kFirstPlace;
    while (forwarded < words.size() &&
           !(is_quoted_word(words[forwarded]) && is_quoted_word(word_at(words, forwarded + 1)))) {
      ++forwarded;
    }
    if (forwarded >= words.size() ||
        (follows_address && (is_number(words[2]) || !is_number(words[forwarded - 3]) ||
                             !is_number(words[forwarded - 4])))) {
      return false;
    }
    const std::string_view remote = client_address(word_at(words, forwarded + kToRemote));
    add("client", is_address(remote) ? remote : unwrapped(words[forwarded]));
    if (details_) {
      add_details(words[0], words[1], words[forwarded - 3]);
    }
    return true;
  }

  // client:port [time] frontend backend/server timers status bytes ... "request". A TCP log has
  // neither status nor request. The line of a failed handshake has no timers.
  bool add_haproxy_fields() {
    const Words words = split_words(after_);
    const std::string_view timers = word_at(words, 2);
    const std::string_view client = before_.back();
    if (timers.find('/') == kNowhere || timers.find_first_not_of("0123456789/+-") != kNowhere) {
      return false;
    }
    add("client", unwrapped(client.substr(0, client.rfind(':'))));
    if (details_) {
      const auto request = std::find_if(
          words.begin(), words.end(), [](std::string_view word) { return word.starts_with('"'); });
      if (request == words.end()) {
        add("bytes", word_at(words, 3));
      } else {
        add_details(*request, word_at(words, 3), word_at(words, 4));
      }
    }
    return true;
  }

  Words before_;
  std::string_view after_;
  bool details_;
  std::vector<Field>& fields_;
};

// How many of the first words are a date as `date` and JavaScript write it, or 0. No shorter part
// of such a date is a date with a time, so it cannot be joined word by word.
std::size_t words_of_named_date(std::span<const std::string_view> words) {
  constexpr std::size_t kFewest = 5;  // Fri Dec 25 21:00:00 2026
  constexpr std::size_t kMost = 11;   // with a zone such as (Central European Standard Time)
  if (words.size() < kFewest || words[0].size() != 3 ||
      !(is_time_of_day(words[3]) || is_time_of_day(words[4]))) {
    return 0;
  }
  for (std::size_t count = std::min(words.size(), kMost); count >= kFewest; --count) {
    if (parse_date(std::string_view(words[0].begin(), words[count - 1].end()))) {
      return count;
    }
  }
  return 0;
}

}  // namespace

bool add_access_fields(std::string_view line, bool details, std::vector<Field>& fields) {
  // A prefix has few brackets of its own, such as those of haproxy[123].
  constexpr int kBracketsTried = 4;
  std::size_t close = 0;
  for (int tried = 0; tried < kBracketsTried; ++tried) {
    const std::size_t open = line.find('[', close);
    close = line.find(']', open);
    if (close == kNowhere) {
      return false;
    }
    const std::string_view time = line.substr(open + 1, close - open - 1);
    const std::string_view before = line.substr(0, open);
    // An error message may quote a request that has a time in it.
    const bool is_quoted = std::count(before.begin(), before.end(), '"') % 2 == 1;
    // Apache's error log has the year last, and no access log of these formats does.
    const auto date = parse_date(time);
    if (!is_quoted && date && !date->has_year_last &&
        AccessLine(before, line.substr(close + 1), details, fields).add_fields(time)) {
      fields.push_back({.name = "time", .value = std::string(time)});
      return true;
    }
  }
  return false;
}

void add_word_fields(std::string_view line, std::vector<Field>& fields) {
  const Words words = split_words(line);
  std::size_t position = 0;
  for (std::size_t i = 0; i < words.size(); ++i) {
    std::string word(unwrapped(words[i]));
    const std::size_t equals = words[i].find_first_of("=\"[/?");
    if (equals != kNowhere && equals > 0 && words[i][equals] == '=') {
      fields.push_back({.name = word.substr(0, equals),
                        .value = std::string(unwrapped(words[i].substr(equals + 1)))});
    }
    if (const std::size_t count = words_of_named_date(std::span(words).subspan(i)); count > 0) {
      word.assign(words[i].begin(), words[i + count - 1].end());
      i += count - 1;
    }
    // The time of day, AM or PM, and the zone.
    while (i + 1 < words.size() && parse_date(word + " " + std::string(words[i + 1])) &&
           (is_time_of_day(words[i + 1]) || word.find(':') != kNowhere) &&
           word.find('+') == kNowhere && !word.ends_with('Z')) {
      word.append(" ").append(words[++i]);
    }
    fields.push_back({.name = std::to_string(++position), .value = std::move(word)});
  }
}

std::string_view client_address(std::string_view text) {
  const std::string_view first = text.substr(0, text.find(','));
  if (const std::size_t close = first.find(']'); first.starts_with('[') && close != kNowhere) {
    return first.substr(1, close - 1);
  }
  if (const std::string_view host = first.substr(0, first.find(':')); is_ipv4(host)) {
    return host;
  }
  return is_address(first) ? first : text;
}

}  // namespace brigade::recording
