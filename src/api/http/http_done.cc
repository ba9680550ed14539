#include "api/http/http_done.h"

#include <string>
#include <utility>

#include "api/http/http_admin.h"

namespace brigade::api {

std::optional<HttpResponse> refuse_done(const std::string& limit, const CheckOptions& options,
                                        const DecisionService& service) {
  const bucket::LimitSpec* const spec = service.declared_limit(limit);
  if (spec == nullptr) {
    return service.is_unsure_of(limit) ? unsure_response(limit) : unknown_limit(limit);
  }
  if (spec->has_slots() && options.id.empty()) {
    return bad_request(limit + ": expected id=ID, the same as in the check");
  }
  if (spec->takes_reports() && !options.latency) {
    return bad_request(limit + ": expected seconds=SECONDS, the time that the request took");
  }
  return std::nullopt;
}

DoneAnswer::DoneAnswer(std::function<void(HttpResponse)> answer) : answer_(std::move(answer)) {}

void DoneAnswer::take_settlement(HttpResponse settlement) {
  if (settlement.status == 200) {
    ++settled_;
  } else if (settlement.status == 503) {
    failure_ = std::move(settlement);
  }
  count_down();
}

void DoneAnswer::count_down() {
  if (--awaited_ == 0) {
    answer_(failure_.value_or(HttpResponse{.body = R"({"settled":)" + std::to_string(settled_) +
                                                   R"(,"reported":)" + std::to_string(reported_) +
                                                   "}"}));
  }
}

}  // namespace brigade::api
