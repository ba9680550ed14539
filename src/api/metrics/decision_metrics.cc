#include "api/metrics/decision_metrics.h"

#include <algorithm>

#include "bucket/limit_kind.h"

namespace brigade::api {
namespace {

constexpr std::string_view kOther = "other";
constexpr std::array<std::string_view, 11> kResultNames{
    "admitted",      "refused",          "never",     "unknown_limit", "bad_request", "no_rights",
    "too_many_keys", "too_many_waiting", "uncertain", "draining",      "overloaded"};
constexpr std::array<std::string_view, 3> kProtocolNames{"redis", "http", "envoy"};
constexpr std::array<std::string_view, 3> kDenialNames{"no_token", "wrong_token", "not_allowed"};

constexpr std::string_view kWouldRefuse = "would_refuse";

// Bounds of brigade_decision_seconds, as powers of two of nanoseconds: from 1 us to 69 s.
constexpr unsigned kFirstBound = 10;
constexpr unsigned kLastBound = 36;
// Of brigade_wait_seconds: from 17 ms to 73 min, which is above the longest `max_wait`.
constexpr unsigned kFirstWaitBound = 24;
constexpr unsigned kLastWaitBound = Histogram::kExponents;

double seconds(base::Duration d) {
  return static_cast<double>(d.count()) / 1e9;
}

template <class Enum>
std::size_t index(Enum value) {
  return static_cast<std::size_t>(value);
}

// What is wrong with a request in detail is for whoever asked.
std::size_t result_of(node::Verdict verdict) {
  return verdict <= node::Verdict::kDraining     ? index(verdict)
         : verdict == node::Verdict::kOverloaded ? kResultNames.size() - 1
                                                 : index(node::Verdict::kBadRequest);
}

node::Source usual_source(bucket::LimitKind kind) {
  switch (kind) {
    case bucket::LimitKind::kSpread:
    case bucket::LimitKind::kOnlyCeilings:
      return node::Source::kLocal;
    case bucket::LimitKind::kStrict:
      return node::Source::kStrict;
    case bucket::LimitKind::kInMemory:
    case bucket::LimitKind::kPrepaid:
    case bucket::LimitKind::kOnlySlots:
      break;
  }
  return node::Source::kHome;
}

void write_histogram(MetricsText& out, const Label& label, const Histogram& histogram,
                     unsigned first_bound, unsigned last_bound) {
  for (unsigned bound = first_bound; bound <= last_bound; ++bound) {
    const std::string le = number_text(static_cast<double>(std::uint64_t{1} << bound) / 1e9);
    out.sample({label, {"le", le}}, static_cast<double>(histogram.up_to(bound)), "_bucket");
  }
  const auto count = static_cast<double>(histogram.count());
  out.sample({label, {"le", "+Inf"}}, count, "_bucket");
  out.sample({label}, seconds(histogram.sum()), "_sum");
  out.sample({label}, count, "_count");
}

}  // namespace

DecisionMetrics::DecisionMetrics(std::size_t limits_max) : limits_max_(limits_max) {
  of({}).expected.at(index(node::Verdict::kUnknownLimit)).at(index(node::Source::kLocal)) = true;
}

DecisionMetrics::Counters& DecisionMetrics::of(std::string_view limit) {
  if (const auto found = counters_.find(limit); found != counters_.end()) {
    return found->second;
  }
  // "" and "other" are beside the cap.
  const std::size_t beside =
      counters_.map().count(std::string_view()) + counters_.map().count(kOther);
  const bool room = limit.empty() || counters_.size() < limits_max_ + beside;
  return counters_.edit()[std::string(room ? limit : kOther)];
}

void DecisionMetrics::decided(Protocol protocol, std::string_view limit,
                              const node::Decision& decision, base::Duration took,
                              node::Tokens cost) {
  // A client may ask for any name: those must not become labels.
  const bool known = decision.verdict != node::Verdict::kUnknownLimit;
  Counters& counters = of(known ? limit : std::string_view());
  ++counters.decisions.at(result_of(decision.verdict)).at(index(decision.source));
  if (decision.admitted() || decision.refused() || decision.verdict == node::Verdict::kNever) {
    const node::Tokens refused =
        decision.overdraft.value_or(decision.admitted() ? node::Tokens() : cost);
    counters.tokens.at(decision.source == node::Source::kShadow ? 2 : 0) +=
        (cost - refused).as_double();
    counters.tokens.at(1) += refused.as_double();
  }
  failures_.count(limit, decision);
  forwarded_ += decision.decided_by ? 1U : 0U;
  latency_.at(index(protocol)).record(took);
  recent_.at(index(protocol)).record(took);
}

Histogram& DecisionMetrics::waits_of(std::string_view limit) {
  std::unique_ptr<Histogram>& waits = of(limit).waits;
  if (!waits) {
    waits = std::make_unique<Histogram>();
  }
  return *waits;
}

void DecisionMetrics::waited(std::string_view limit, base::Duration time) {
  waits_of(limit).record(time);
}

void DecisionMetrics::declared(const bucket::LimitSpec& spec) {
  if (spec.queue.max_wait > base::Duration::zero()) {
    waits_of(spec.name);
  }
  const bucket::LimitKind kind = bucket::kind_of(spec);
  const node::Source source = usual_source(kind);
  auto& expected = of(spec.name).expected;
  auto& admitted = expected.at(index(node::Verdict::kAdmitted));
  admitted.at(index(source)) = true;
  if (bucket::has_shares(kind)) {
    admitted.at(index(node::Source::kBorrowed)) = true;
  }
  if (spec.shadow) {
    admitted.at(index(node::Source::kShadow)) = true;
  } else {
    expected.at(index(node::Verdict::kRefused)).at(index(source)) = true;
  }
  // What alerts watch. A request that gets no further than this node has the source `local`.
  for (const node::Verdict verdict :
       {node::Verdict::kNoRights, node::Verdict::kUncertain, node::Verdict::kOverloaded}) {
    expected.at(result_of(verdict)).at(index(node::Source::kLocal)) = true;
    expected.at(result_of(verdict)).at(index(source)) = true;
  }
  if (spec.per_key || spec.has_tenants()) {
    expected.at(index(node::Verdict::kTooManyKeys)).at(index(source)) = true;
  }
}

void DecisionMetrics::denied(Protocol protocol, Denial reason) {
  ++denials_.at(index(protocol)).at(index(reason));
  if (reason == Denial::kWrongToken) {
    failures_.count_wrong_token();
  }
}

void DecisionMetrics::forget(const std::function<bool(std::string_view limit)>& gone) {
  std::erase_if(counters_.edit(), [&](const auto& one) {
    return !one.first.empty() && one.first != kOther && gone(one.first);
  });
}

DecisionMetrics::RequestTime DecisionMetrics::take_p99() {
  constexpr unsigned kP99 = 990;
  Histogram all;
  for (const Histogram& protocol : recent_) {
    all.add(protocol);
  }
  const RequestTime time{.all = all.quantile(kP99),
                         .redis = recent_.at(index(Protocol::kRedis)).quantile(kP99),
                         .http = recent_.at(index(Protocol::kHttp)).quantile(kP99)};
  for (Histogram& protocol : recent_) {
    protocol.clear();
  }
  return time;
}

std::vector<std::string_view> DecisionMetrics::limits() const {
  std::vector<std::string_view> names;
  names.reserve(counters_.size());
  for (const auto& [name, counters] : counters_) {
    names.push_back(name);
  }
  std::sort(names.begin(), names.end());
  return names;
}

void DecisionMetrics::write_decisions(MetricsText& out) const {
  out.family("brigade_decisions_total", "counter", "Decisions by limit, result and token source.");
  for (const std::string_view limit : limits()) {
    const Counters& counters = counters_.find(limit)->second;
    for (std::size_t result = 0; result < kResults; ++result) {
      for (std::size_t source = 0; source < kSources; ++source) {
        const std::uint64_t count = counters.decisions.at(result).at(source);
        if (count > 0 || counters.expected.at(result).at(source)) {
          const bool shadowed = source == index(node::Source::kShadow);
          out.sample({{"limit", limit},
                      {"result", shadowed ? kWouldRefuse : kResultNames.at(result)},
                      {"source", to_text(static_cast<node::Source>(source))}},
                     static_cast<double>(count));
        }
      }
    }
  }
}

void DecisionMetrics::write_tokens(MetricsText& out) const {
  out.family("brigade_tokens_total", "counter",
             "Tokens requested at this node, by result; refunds are not subtracted.");
  constexpr std::array<std::string_view, kOutcomes> kOutcomeNames{"admitted", "refused",
                                                                  kWouldRefuse};
  for (const std::string_view limit : limits()) {
    const Counters& counters = counters_.find(limit)->second;
    for (std::size_t i = 0; i < kOutcomes && !limit.empty(); ++i) {
      out.sample({{"limit", limit}, {"result", kOutcomeNames.at(i)}}, counters.tokens.at(i));
    }
  }
}

void DecisionMetrics::write_latency(MetricsText& out) const {
  out.family("brigade_decision_seconds", "histogram",
             "Time from a whole request to its response, without time in a queue, by protocol.");
  for (std::size_t protocol = 0; protocol < kProtocols; ++protocol) {
    write_histogram(out, {"door", kProtocolNames.at(protocol)}, latency_.at(protocol), kFirstBound,
                    kLastBound);
  }
}

void DecisionMetrics::write_waits(MetricsText& out) const {
  out.family("brigade_wait_seconds", "histogram",
             "Time that requests waited in a queue until they were admitted or refused.");
  for (const std::string_view limit : limits()) {
    if (const auto& waits = counters_.find(limit)->second.waits) {
      write_histogram(out, {"limit", limit}, *waits, kFirstWaitBound, kLastWaitBound);
    }
  }
}

void DecisionMetrics::write_denials(MetricsText& out) const {
  out.family("brigade_auth_failures_total", "counter",
             "Requests rejected for a missing or wrong access token, or a missing permission.");
  for (std::size_t protocol = 0; protocol < kProtocols; ++protocol) {
    for (std::size_t reason = 0; reason < kDenials; ++reason) {
      out.sample({{"door", kProtocolNames.at(protocol)}, {"reason", kDenialNames.at(reason)}},
                 static_cast<double>(denials_.at(protocol).at(reason)));
    }
  }
}

std::string DecisionMetrics::text(const std::vector<SampledFamily>& sampled) const {
  MetricsText out;
  write_decisions(out);
  write_tokens(out);
  write_latency(out);
  write_waits(out);
  write_denials(out);
  out.family("brigade_checks_undecided_total", "counter",
             "Requests to /v1/check that got no decision; by default they are admitted.");
  out.sample({}, static_cast<double>(undecided_));
  out.family("brigade_forwarded_decisions_total", "counter",
             "Requests for one limit that the owner of their bucket decided for this node.");
  out.sample({}, static_cast<double>(forwarded_));
  std::size_t dropped = 0;
  for (const SampledFamily& family : sampled) {
    out.family(family.name, family.counter ? "counter" : "gauge", family.help);
    const std::size_t shown = std::min(family.samples.size(), kSamplesMax);
    dropped += family.samples.size() - shown + family.left_out;
    for (std::size_t i = 0; i < shown; ++i) {
      std::vector<Label> labels;
      for (const auto& [name, value] : family.samples[i].labels) {
        labels.emplace_back(name, value);
      }
      out.sample(labels, family.samples[i].value);
    }
  }
  out.family("brigade_metrics_dropped_samples", "gauge",
             "Samples left out of this scrape because a family had too many.");
  out.sample({}, static_cast<double>(dropped));
  return out.text();
}

}  // namespace brigade::api
