#include "sim/model/usage.h"

#include <algorithm>

namespace brigade::sim::model {
namespace {

// Totals decide, and a refusal changes no bill.
std::string judge_terms(const std::string& window, const Billing& billing,
                        const BilledWindow& bill) {
  if (bill.quota > 0 && !billing.used.contains(bill.quota)) {
    return window + " window had a quota of " + to_text(bill.quota) + ", expected " +
           to_text(billing.used);
  }
  if (bill.overage > kRounding && bill.credit + kRounding < billing.window_credit) {
    return window + " window has overage, and has used only " + to_text(bill.credit) + " of credit";
  }
  const double due =
      std::min(billing.overage, bill.used - bill.error - billing.quotas.most - bill.credit);
  if (bill.overage + kRounding < due) {
    return window + " window has " + to_text(bill.overage) + " of overage, expected " +
           to_text(due);
  }
  const double beyond = std::max(0.0, bill.used + bill.stated_error - billing.covered);
  return bill.credit + bill.overage <= beyond + kRounding
             ? ""
             : window + " window drew " + to_text(bill.credit + bill.overage) +
                   " of credit and overage, for " + to_text(beyond) + " beyond its quota";
}

// The error has the reservations that nobody has settled, and nothing else without a fault.
std::string judge_error(const Outlook& outlook, const UsageRow& row) {
  if (!outlook.open.contains(row.present.stated_error) || (row.exact && outlook.open.least > 0)) {
    return "its error is " + to_text(row.present.stated_error) + ", and " + to_text(outlook.open) +
           " are not settled";
  }
  // After a change of calendar, the window before may not be listed.
  return !row.previous || row.previous->used == 0 ||
                 row.previous->stated_error + kRounding >= outlook.previously_open
             ? ""
             : "its previous error is " + to_text(row.previous->stated_error) + ", and " +
                   to_text(outlook.previously_open) + " are not settled";
}

std::string judge_bills(const Outlook& outlook, const UsageRow& row) {
  if (outlook.billing.covered > -kEndless && row.present.overage > kRounding &&
      row.credit > kRounding) {
    return "it has overage, and " + to_text(row.credit) + " of credit left";
  }
  // Lasting credit that the key has had since goes to the late calls of the window before.
  if (row.previous && row.previous->overage > kRounding && outlook.previous_billing.overage > 0 &&
      outlook.billing.covered > -kEndless && row.credit > kRounding) {
    return "its previous window has overage, and " + to_text(row.credit) + " of credit is left";
  }
  std::string wrong = judge_terms("its", outlook.billing, row.present);
  if (wrong.empty() && row.previous) {
    wrong = judge_terms("its previous", outlook.previous_billing, *row.previous);
  }
  return wrong.empty() ? judge_error(outlook, row) : wrong;
}

}  // namespace

std::string judge_usage(const Outlook& outlook, const UsageRow& row) {
  const bool same_window = outlook.first.window == outlook.last.window;
  const bool changes = outlook.may_be(Outlook::kChange);
  const BilledWindow& present = row.present;
  // Open reservations count with their estimates, so their part of the error excuses nothing.
  const double open = same_window && !changes ? std::min(present.error, outlook.open.least) : 0;
  if (!outlook.used.contains(present.used, present.error - open)) {
    return "its use is " + to_text(present.used) + ", expected " + to_text(outlook.used);
  }
  Range previous = outlook.previous;  // the key may have been read before its window ended
  previous.widen(same_window ? Range::none() : outlook.used);
  const double was_open = same_window && !changes ? outlook.previously_open : 0;
  if (row.previous &&
      !previous.contains(row.previous->used, std::max(0.0, row.previous->error - was_open))) {
    return "its previous use is " + to_text(row.previous->used) + ", expected " + to_text(previous);
  }
  if (!outlook.may_be(Outlook::kAbsent) &&
      (!outlook.credit.contains(row.credit) || !outlook.overage.contains(present.overage))) {
    return "its credit and overage are " + to_text(row.credit) + " and " +
           to_text(present.overage) + ", expected " + to_text(outlook.credit) + " and " +
           to_text(outlook.overage);
  }
  if (std::string wrong = same_window && !changes ? judge_bills(outlook, row) : "";
      !wrong.empty()) {
    return wrong;
  }
  if (row.window_ends && !changes && !outlook.window_ends.contains(*row.window_ends)) {
    return "its window ends at " + to_text(*row.window_ends) + ", expected " +
           to_text(outlook.window_ends);
  }
  // A listing puts together pages that were read at different moments. One of those may lie in a
  // window that the clock has jumped over. A leader that comes after a window's end deducts its
  // predecessor's loss in that window, and may answer before it has logged the next.
  return changes || outlook.last.window > outlook.first.window + 1 ||
                 (!same_window && outlook.may_be(Outlook::kTrouble))
             ? ""
             : judge_level({.cost = 0, .peek = true}, outlook,
                           {.remaining = row.remaining, .burst = row.quota});
}

}  // namespace brigade::sim::model
