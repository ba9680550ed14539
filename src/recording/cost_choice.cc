#include "recording/cost_choice.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <ranges>
#include <string>
#include <utility>

#include "base/value_text.h"
#include "recording/number_text.h"

namespace brigade::recording {
namespace {

using Indices = std::vector<std::size_t>;
constexpr const char* kQuestion = "cannot tell what a request costs from ";

// What a field's name says that it holds.
enum class Meaning : std::uint8_t {
  kNothing,
  kModel,  // which shows that the file is about an LLM
  kPrice,
  kTokens,  // without saying which
  kTotalTokens,
  kInputTokens,
  kOutputTokens,
  kOtherTokens,  // such as cached ones, which some providers count as input and others do not
};

bool has_any(std::string_view text, std::initializer_list<std::string_view> parts) {
  return std::ranges::any_of(parts, [&](std::string_view part) { return text.contains(part); });
}

// The name from its last dot before `at` on.
std::string_view tail_at(std::string_view name, std::size_t at) {
  const std::size_t dot = name.rfind('.', at);
  return dot == std::string_view::npos ? name : name.substr(dot + 1);
}

// The letters that say which tokens are meant: "prompt" of `promptTokenCount`.
std::string qualifier_of(std::string_view name) {
  std::string letters = letters_of(name);
  for (const std::string_view filler : {"tokens", "token", "count", "usage", "used", "num"}) {
    if (const std::size_t at = letters.find(filler); at != std::string::npos) {
      letters.erase(at, filler.size());
    }
  }
  return letters;
}

Meaning token_meaning(std::string_view name) {
  constexpr auto kInputs = std::to_array<std::string_view>(
      {"in", "input", "prompt", "request", "context", "totalinput", "totalprompt"});
  constexpr auto kOutputs =
      std::to_array<std::string_view>({"out", "output", "completion", "response", "generated",
                                       "candidates", "totaloutput", "totalcompletion"});
  const std::size_t at = base::ascii_lower(name).rfind("token");
  const std::string tail = letters_of(tail_at(name, at));
  if (at == std::string::npos ||
      has_any(tail, {"max", "limit", "budget", "remaining", "reset", "tokensper"})) {
    return Meaning::kNothing;
  }
  // In `output.tokens`, only the object says which they are.
  const std::string own = qualifier_of(tail);
  const std::string qualifier = own.empty() ? qualifier_of(name) : own;
  if (qualifier == "total") {
    return Meaning::kTotalTokens;
  }
  if (std::ranges::contains(kInputs, qualifier)) {
    return Meaning::kInputTokens;
  }
  if (std::ranges::contains(kOutputs, qualifier)) {
    return Meaning::kOutputTokens;
  }
  // `api_token` and `time_to_first_token` count nothing.
  if (!has_any(tail, {"tokens", "tokencount", "tokenus"})) {
    return Meaning::kNothing;
  }
  return qualifier.empty() ? Meaning::kTokens : Meaning::kOtherTokens;
}

Meaning meaning_of(std::string_view name) {
  const std::string stem = name_stem(name);
  const std::string last = letters_of(tail_at(name, name.size()));
  if (last == "model" || last == "modelid" || last == "modelname") {
    return Meaning::kModel;
  }
  if (last == "promptevalcount" || last == "evalcount") {  // Ollama's
    return last == "evalcount" ? Meaning::kOutputTokens : Meaning::kInputTokens;
  }
  return has_any(stem, {"cost", "price", "spend", "usd"}) || name.contains('$')
             ? Meaning::kPrice
             : token_meaning(name);
}

// "Cost (USD)" is no number of tokens.
bool names_currency(std::string_view name) {
  return has_any(base::ascii_lower(name), {"$", "€", "£", "usd", "eur"});
}

}  // namespace

bool counts_tokens(std::string_view name) {
  return meaning_of(name) >= Meaning::kTokens;
}

bool may_be_cost(std::string_view name) {
  return meaning_of(name) >= Meaning::kPrice;
}

base::Result<Indices> guess_cost(std::span<const Field> fields) {
  const auto meanings = fields | std::views::transform(&Field::name) |
                        std::views::transform(meaning_of) | std::ranges::to<std::vector>();
  const auto all = [&](Meaning first, Meaning last) {
    return std::views::iota(0UZ, fields.size()) | std::views::filter([&](std::size_t i) {
             return meanings[i] >= first && meanings[i] <= last;
           }) |
           std::ranges::to<std::vector>();
  };
  const auto has = [&](Meaning meaning) { return std::ranges::contains(meanings, meaning); };
  Indices prices = all(Meaning::kPrice, Meaning::kPrice);
  const Indices counts = all(Meaning::kTokens, Meaning::kOtherTokens);
  if (counts.empty() && !has(Meaning::kModel)) {
    // The prices in a shop's log say nothing about the cost of its requests.
    std::erase_if(prices, [&](std::size_t i) { return name_stem(fields[i].name) != "cost"; });
    if (prices.size() == 1 && !names_currency(fields[prices.front()].name)) {
      return prices;
    }
  }
  if (prices.empty()) {
    if (Indices totals = all(Meaning::kTotalTokens, Meaning::kTotalTokens); totals.size() == 1) {
      return totals;
    }
    if (counts.empty() || (counts.size() == 1 && has(Meaning::kTokens)) ||
        (counts.size() == 2 && has(Meaning::kInputTokens) && has(Meaning::kOutputTokens))) {
      return counts;
    }
  }
  std::vector<Field> doubtful;
  prices.insert(prices.begin(), counts.begin(), counts.end());
  for (const std::size_t i : prices) {
    doubtful.push_back(fields[i]);
  }
  return unclear_cost(std::move(doubtful));
}

base::Error unclear_cost(std::vector<Field> fields) {
  // Of a long list only the first names are shown, and the outer fields are the likeliest.
  std::ranges::stable_sort(fields, {},
                           [](const Field& one) { return std::ranges::count(one.name, '.'); });
  return {kQuestion + listed_names(fields) +
          ": say --cost-field NAME, or NAME+NAME for a sum, or none to count requests"};
}

bool is_unclear_cost(const base::Error& error) {
  return error.message.contains(kQuestion);
}

bool bears_on_cost(const Field& field) {
  const Meaning meaning = meaning_of(field.name);
  return meaning == Meaning::kModel || is_number(field.value) ||
         (meaning != Meaning::kNothing && std::ranges::any_of(field.value, is_digit));
}

}  // namespace brigade::recording
