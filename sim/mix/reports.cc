#include "sim/mix/reports.h"

#include <utility>

namespace brigade::sim::mix {
namespace {

constexpr int kReportTries = 12;
constexpr double kReportPatience = 3;
constexpr double kReportPause = 0.4;

}  // namespace

void Reports::begin(const Report& report) {
  ++open_;
  stage_.keys.at(report.bucket).report(report.request, static_cast<double>(report.used));
  stage_.after(0, [this, report] { send(report); });
}

void Reports::send(Report report) {
  const auto machine = stage_.running(report.machine + report.tries++);
  if (!machine) {
    return answered(std::move(report), node::SettleVerdict::kUnavailable);
  }
  const auto age_ms = static_cast<std::int64_t>((stage_.conditions.now - report.sent) * 1000);
  const node::Ticket ticket = stage_.world.new_ticket();
  stage_.world.at_node(*machine, [&](node::Node& node, Instant now) {
    const node::SettleRequest request{
        .limit = report.bucket.limit,
        .key = report.bucket.key,
        .actual = Tokens::whole(report.used),
        .report = node::SettleRequest::Report{.call = report.call,
                                              .id = report.id,
                                              .cost = Tokens::whole(report.cost),
                                              .age = base::milliseconds(age_ms),
                                              .uncharged = report.uncharged}};
    if (const auto reply = node.settle_reservation(request, ticket, now)) {
      stage_.world.add_to_hash(*reply);
      return answered(report, reply->verdict);
    }
    sent_.emplace(ticket, report);
    stage_.after(kReportPatience, [this, ticket] {
      if (const auto lost = sent_.extract(ticket)) {
        answered(lost.mapped(), node::SettleVerdict::kNoWay);
      }
    });
  });
}

void Reports::hear(const node::Actions& actions) {
  for (const node::SettleAnswer& answer : actions.settled) {
    if (const auto report = sent_.extract(answer.ticket)) {
      answered(report.mapped(), answer.reply.verdict);
    }
  }
}

void Reports::answered(Report report, node::SettleVerdict verdict) {
  using node::SettleVerdict;
  const bool is_lost = verdict == SettleVerdict::kNoWay || verdict == SettleVerdict::kUnavailable;
  report.uncharged = report.uncharged && verdict == SettleVerdict::kUnavailable;
  report.counted = report.counted || verdict == SettleVerdict::kSettled;
  if (is_lost ? report.tries < kReportTries : std::exchange(report.twice, false)) {
    return stage_.after(is_lost ? kReportPause : 0, [this, report] { send(report); });
  }
  const std::string subject = "a call of " + report.bucket.limit + "/" + report.bucket.key +
                              " was reported with " + std::to_string(report.used) +
                              (report.counted ? ", counted"
                               : is_lost      ? ", unconfirmed"
                                              : ", uncounted");
  stage_.tell(subject);
  const bool is_told = (report.counted || !is_lost) && !stage_.conditions.restoring;
  stage_.fail(subject, stage_.keys.at(report.bucket)
                           .reported(report.request,
                                     is_told ? std::optional(report.counted) : std::nullopt));
  if (is_told && report.when_answered) {
    report.when_answered();
  }
  --open_;
}

}  // namespace brigade::sim::mix
