#include "cli/loans_table.h"

#include <algorithm>
#include <map>
#include <utility>

#include "cli/table.h"

namespace brigade::cli {
namespace {

struct LoanRow {
  std::string tokens = "-";
  const json* breaker = nullptr;  // null: it has never opened
};

std::string breaker_text(const json& breaker) {
  const std::string state = text_at(breaker, "state");
  if (at(breaker, "probe_in_ms").is_number()) {
    return state + ", probe in " + milliseconds_text(number_at(breaker, "probe_in_ms"));
  }
  return state == "open"        ? "open until the lender is back"
         : state == "half_open" ? "half-open"
                                : state;
}

}  // namespace

std::string loans_text(const json& limit) {
  std::map<std::pair<std::string, std::string>, LoanRow> rows;  // by borrower and lender
  for (const json& bucket : list_at(limit, "buckets")) {
    for (const json& loan : list_at(bucket, "lent_to")) {
      rows[{text_at(loan, "node"), text_at(bucket, "node")}].tokens =
          number_text(number_at(loan, "total"));
    }
  }
  const json& breakers = at(limit, "breakers");
  for (const json& breaker : list_at(breakers, "opened")) {
    rows[{text_at(breaker, "node"), text_at(breaker, "peer")}].breaker = &breaker;
  }
  const std::vector<std::string> unknown = texts_at(breakers, "unknown");
  Table table({{"BORROWER"},
               {"LENDER"},
               {"TOKENS", Align::kRight},
               {"OPENED", Align::kRight},
               {"BREAKER"}});
  for (const auto& [nodes, row] : rows) {
    const auto& [borrower, lender] = nodes;
    if (row.breaker != nullptr) {
      table.row({borrower, lender, row.tokens, number_text(number_at(*row.breaker, "opened_total")),
                 breaker_text(*row.breaker)});
    } else if (breakers.is_object() && std::ranges::count(unknown, borrower) == 0) {
      table.row({borrower, lender, row.tokens, "0", "closed"});
    } else {
      table.row({borrower, lender, row.tokens, "-", "-"});
    }
  }
  std::string text = table.empty() ? "" : '\n' + table.text();
  if (breakers.is_object()) {
    text += table.empty() ? "\nall circuit breakers are closed" : "\nall other breakers are closed";
    text +=
        unknown.empty() ? "\n" : "; not known at " + printable(joined(unknown)) + " (no answer)\n";
  }
  return text;
}

}  // namespace brigade::cli
