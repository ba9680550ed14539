#include "envoy/quota_stream.h"

#include <doctest/doctest.h>
#include <protozero/pbf_writer.hpp>

#include "envoy/grpc_conversation.h"
#include "envoy/rules_files.h"
#include "tests/envoy/counting_service.h"
#include "tests/envoy/grpc_client.h"

namespace brigade::envoy::quota_stream_test {

constexpr const char* kMethod =
    "/envoy.service.rate_limit_quota.v3.RateLimitQuotaService/StreamRateLimitQuotas";
using Kind = QuotaAction::Kind;

// Domain "d", of bucket {k: v} 3 allowed and 4 denied in 5.5 s.
constexpr std::string_view kReport =
    "\x0a\x01"
    "d\x12\x18\x0a\x08\x0a\x06\x0a\x01"
    "k\x12\x01"
    "v\x12\x08\x08\x05\x10\x80\xca\xb5\xee\x01\x18\x03\x20\x04";

// Assigns what it is told to.
struct AssigningService final : CountingService {
  node::AssignmentReply assign(const node::AssignmentRequest& request) override {
    asked.emplace_back(request.limit, request.usage ? request.usage->admitted.floor() : -1);
    measured = request.usage && request.usage->elapsed > base::Duration::zero();
    elapsed = request.usage ? request.usage->elapsed : base::Duration::zero();
    return reply;
  }
  void end_assignment(std::string_view limit, node::ProxyId) override { ended.emplace_back(limit); }

  node::AssignmentReply reply{.kind = node::AssignmentReply::Kind::kAssigned,
                              .assignment = {.rate = node::Rate::nano_per_second(2'500'000'000),
                                             .size = node::Tokens::whole(7)},
                              .lasts = base::seconds(15)};
  std::vector<std::pair<std::string, std::int64_t>> asked;
  std::vector<std::string> ended;
  bool measured = false;
  base::Duration elapsed{0};
};

struct Fixture {
  Fixture() { use_rules(); }
  void use_rules() {
    const std::vector<RulesFile> files{{.name = "a", .text = R"(
domain: d
descriptors:
- {key: k, value: v, rate_limit: {unit: second, requests_per_unit: 1000}}
- {key: k, value: blocked, rate_limit: {unit: second, requests_per_unit: 0}}
- key: tenant
  descriptors: [{key: path, value: /a, rate_limit: {unit: minute, requests_per_unit: 5}}]
)"}};
    service.use(std::make_shared<const Rules>(std::move(read_rules(files)).value()));
  }
  std::vector<QuotaAction> report(const std::vector<Entry>& bucket, std::uint64_t allowed = 1) {
    return stream->report(
        {.domain = "d",
         .usages = {{.bucket = bucket, .elapsed = base::seconds(5), .allowed = allowed}}},
        now);
  }

  base::TimePoint now{base::seconds(5)};
  AssigningService decisions;
  RateLimitService service{decisions, {}, [] {}};
  std::unique_ptr<QuotaStream> stream = std::make_unique<QuotaStream>(service);
};

TEST_CASE("a report is read by the numbers of Envoy's fields") {
  const auto reports = read_quota_reports(kReport);
  REQUIRE(reports);
  CHECK(reports->domain == "d");
  REQUIRE(reports->usages.size() == 1);
  const QuotaUsage& usage = reports->usages[0];
  REQUIRE(usage.bucket.size() == 1);
  CHECK(usage.bucket[0].key == "k");
  CHECK(usage.bucket[0].value == "v");
  CHECK(usage.elapsed == base::milliseconds(5500));
  CHECK(usage.allowed == 3);
  CHECK(usage.denied == 4);
  for (std::size_t size = 0; size < kReport.size(); ++size) {
    (void)read_quota_reports(kReport.substr(0, size));  // whatever it is, it is read to its end
  }
  CHECK_FALSE(read_quota_reports("\x0a\x05"));
}

TEST_CASE("when matching has taken too long, only new buckets that need a pattern refuse all") {
  std::string text = "domain: d\ndescriptors:\n- {key: k, value: exact}\n";
  for (int i = 0; i < 100; ++i) {
    text += "- {key: k, value: '*/" + std::to_string(i) + "/*'}\n";
  }
  const std::vector<RulesFile> files{{.name = "a", .text = text}};
  Fixture one;
  one.service.use(std::make_shared<const Rules>(std::move(read_rules(files)).value()));
  std::vector<std::string> values(300);
  QuotaReports reports{.domain = "d"};
  for (std::string& value : values) {
    value = std::string(1000, 'x') + std::to_string(reports.usages.size());
    reports.usages.push_back({.bucket = {{"k", value}}, .elapsed = base::seconds(5), .allowed = 1});
  }
  reports.usages.push_back({.bucket = {{"k", "exact"}}, .elapsed = base::seconds(5), .allowed = 1});
  const auto actions = one.stream->report(reports, one.now);
  CHECK(actions.front().kind == Kind::kAllowAll);
  CHECK(actions.at(299).kind == Kind::kDenyAll);
  CHECK(actions.back().kind == Kind::kAllowAll);
  for (const QuotaAction& action : one.stream->report(reports, one.now)) {
    CHECK(action.kind == Kind::kAllowAll);
  }
}

TEST_CASE("whole seconds of a report stand for the middle of the second that was cut off") {
  Fixture one;
  one.report({{"k", "v"}});
  CHECK(one.decisions.elapsed == base::milliseconds(5500));
}

TEST_CASE("assignments are written by the numbers of Envoy's fields") {
  using namespace std::string_view_literals;
  CHECK(encode(std::vector<QuotaAction>{{.bucket = {{"k", "v"}},
                                         .kind = Kind::kTokenBucket,
                                         .lasts_s = 15,
                                         .max_tokens = 7,
                                         .tokens_per_fill = 250,
                                         .fill_interval_s = 100}}) ==
        "\x0a\x1f\x0a\x08\x0a\x06\x0a\x01k\x12\x01v\x12\x13\x12\x02\x08\x0f\x1a\x0d\x1a\x0b\x08\x07"
        "\x12\x03\x08\xfa\x01\x1a\x02\x08\x64"sv);
  const BucketName name{{"k", "v"}};
  CHECK(encode(std::vector<QuotaAction>{{.bucket = name, .kind = Kind::kDenyAll, .lasts_s = 15}}) ==
        "\x0a\x14\x0a\x08\x0a\x06\x0a\x01k\x12\x01v\x12\x08\x12\x02\x08\x0f\x1a\x02\x08\x01"sv);
  CHECK(encode(std::vector<QuotaAction>{{.bucket = name, .kind = Kind::kAbandon}}) ==
        "\x0a\x0c\x0a\x08\x0a\x06\x0a\x01k\x12\x01v\x1a\x00"sv);
}

TEST_CASE("a bucket gets a part of the limit that its name leads to") {
  Fixture one;
  const auto actions = one.report({{"k", "v"}}, 3);
  REQUIRE(actions.size() == 1);
  CHECK(actions[0].kind == Kind::kTokenBucket);
  CHECK(actions[0].lasts_s == 15);
  CHECK(actions[0].max_tokens == 7);
  CHECK(actions[0].tokens_per_fill == 250);
  CHECK(actions[0].fill_interval_s == 100);
  CHECK(one.decisions.asked == std::vector{std::pair(std::string("envoy/d/k:v"), std::int64_t{3})});
  CHECK(one.stream->news().size() == 1);
  CHECK(one.decisions.asked.back().second == -1);
  one.stream.reset();
  CHECK(one.decisions.ended == std::vector<std::string>{"envoy/d/k:v"});
}

TEST_CASE("names have their parts in any order") {
  Fixture one;
  one.report({{"tenant", "a"}, {"path", "/a"}});
  one.report({{"path", "/a"}, {"tenant", "a"}});
  REQUIRE(one.decisions.asked.size() == 2);
  CHECK(one.decisions.asked[0] == one.decisions.asked[1]);
  CHECK(one.decisions.ended.empty());
}

TEST_CASE("what has no limit passes, what is blocked or not offered does not") {
  Fixture one;
  CHECK(one.report({{"other", "x"}}).at(0).kind == Kind::kAllowAll);
  CHECK(one.report({{"k", "blocked"}}).at(0).kind == Kind::kDenyAll);
  one.decisions.reply = {.kind = node::AssignmentReply::Kind::kNotOffered};
  CHECK(one.report({{"k", "v"}}).at(0).kind == Kind::kDenyAll);
  one.decisions.reply = {};
  CHECK(one.report({{"k", "v"}}).empty());
}

TEST_CASE("what passed freely is not taken for an assignment of another node") {
  Fixture one;
  one.service.use(std::make_shared<const Rules>(std::move(read_rules({})).value()));
  CHECK(one.report({{"k", "v"}}).at(0).kind == Kind::kAllowAll);
  one.use_rules();
  one.report({{"k", "v"}});
  CHECK_FALSE(one.decisions.measured);
  one.report({{"k", "v"}});
  CHECK(one.decisions.measured);
}

TEST_CASE("a bucket that is told to refuse everything has nothing left of its part") {
  Fixture one;
  one.report({{"k", "v"}});
  one.decisions.reply = {.kind = node::AssignmentReply::Kind::kNotOffered};
  one.report({{"k", "v"}});
  CHECK(one.decisions.ended == std::vector<std::string>{"envoy/d/k:v"});
}

TEST_CASE("a bucket that nobody uses is dropped") {
  Fixture one;
  one.report({{"k", "v"}});
  for (int i = 0; i < 11; ++i) {
    one.now += base::seconds(5);
    CHECK(one.report({{"k", "v"}}, 0).at(0).kind == Kind::kTokenBucket);
  }
  one.now += base::seconds(5);
  CHECK(one.report({{"k", "v"}}, 0).at(0).kind == Kind::kAbandon);
  CHECK(one.decisions.ended.size() == 1);
  CHECK(one.stream->held() == 0);
}

TEST_CASE("an Envoy has a bounded number of buckets, with names of a bounded length") {
  Fixture one;
  for (std::size_t i = 0; i < 2 * QuotaStream::kBucketsMax; ++i) {
    one.report({{"other", std::to_string(i)}});
  }
  CHECK(one.report({{"other", "new"}}).at(0).kind == Kind::kAllowAll);
  CHECK(one.report({{"k", "blocked"}}).at(0).kind == Kind::kDenyAll);
  CHECK(one.report({{"k", "v"}}).at(0).kind == Kind::kTokenBucket);  // it is not crowded out
  CHECK(one.report({{"other", "new"}}, 0).at(0).kind == Kind::kAbandon);
  CHECK(one.report({{"other", "0"}}).size() == 1);
  CHECK(one.stream->held() < QuotaStream::kBucketsMax * 400);
  Fixture two;
  const std::string much(QuotaStream::kNameMax, 'x');
  CHECK(two.report({{"other", much}}).at(0).kind == Kind::kAllowAll);
  CHECK(two.report({{"tenant", much}, {"path", "/a"}}).at(0).kind == Kind::kDenyAll);
  CHECK(two.decisions.turned_away.size() == 1);
  CHECK(two.report({{"other", much}}, 0).at(0).kind == Kind::kAbandon);  // else it is told for ever
  CHECK(two.report({{"other", "\xff"}}).empty());  // Envoy would drop the whole answer
  CHECK(two.stream->held() == 0);
  CHECK(two.report({}).empty());
}

// ---- on a connection ----

struct Connected : Fixture {
  void talk() {
    for (std::string bytes = client.take_output(); !bytes.empty(); bytes = client.take_output()) {
      server.receive(bytes, now);
      std::string back;
      server.take_output(back);
      client.receive(back);
    }
  }
  int answered = 0;
  GrpcConversation server{service, [this] { ++answered; }};
  GrpcClient client;
};

TEST_CASE("reports are answered on a stream that stays open") {
  Connected one;
  const std::int32_t stream = one.client.open(kMethod);
  one.client.send(stream, framed(kReport) + framed(kReport).substr(0, 9));
  one.talk();
  CHECK(one.decisions.asked.size() == 1);
  CHECK(one.server.busy());
  CHECK_FALSE(one.client.answers[stream].ended);
  const std::size_t first = one.client.answers[stream].body.size();
  CHECK(first > 20);
  one.client.send(stream, framed(kReport).substr(9));
  one.talk();
  CHECK(one.decisions.asked.size() == 2);
  CHECK(one.client.answers[stream].body.size() == 2 * first);
  // What changes in between is told, too.
  REQUIRE(one.server.next_deadline() < base::kNever);
  one.server.wake(one.server.next_deadline());
  CHECK(one.answered == 1);
  one.client.reset(stream);
  one.talk();
  CHECK(one.decisions.ended.size() == 1);
  CHECK_FALSE(one.server.busy());
  CHECK(one.server.held() == 0);
  CHECK(one.server.next_deadline() == base::kNever);
}

TEST_CASE("reports that come together are all answered") {
  Connected one;
  const std::int32_t stream = one.client.open(kMethod);
  one.client.send(stream, framed(kReport) + framed(kReport) + framed(kReport));
  one.talk();
  CHECK(one.decisions.asked.size() == 3);
}

TEST_CASE("a report of any length is answered") {
  Connected one;
  const std::int32_t stream = one.client.open(kMethod);
  std::string report(kReport);
  protozero::pbf_writer(report).add_message(2, std::string(2'000'000, 'x'));
  for (int i = 0; i < 40; ++i) {
    protozero::pbf_writer(report).add_message(15, std::string(60'000, 'x'));
  }
  one.client.send(stream, framed(report + std::string(kReport)));
  one.talk();
  CHECK(one.decisions.asked.size() == 2);
  CHECK(one.decisions.turned_away.size() == 1);
  CHECK_FALSE(one.client.answers[stream].ended);
  CHECK(one.server.held() < 1000);
}

TEST_CASE("a stream ends with damaged reports, and when its node stops") {
  Connected one;
  const std::int32_t damaged = one.client.open(kMethod);
  one.client.send(damaged, framed("\x0a\x05"));
  one.talk();
  CHECK(one.client.answers[damaged].headers["grpc-status"] == "3");
  const std::int32_t other = one.client.open(kMethod);
  one.client.send(other, framed(kReport));
  one.talk();
  one.server.shut_down();
  one.client.send(other, "");
  one.talk();
  CHECK(one.decisions.ended.size() == 1);
  std::string back;
  one.server.take_output(back);
  one.client.receive(back);
  CHECK(one.client.answers[other].headers["grpc-status"] == "14");
}

}  // namespace brigade::envoy::quota_stream_test
