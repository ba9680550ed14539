// The Envoy port: whatever a client sends ends in an answer or with its connection, and leaves
// nothing behind. The first byte says what the others are: a message, frames of HTTP/2, HTTP/1.1,
// or what an xDS server sends, as a message or in frames.
#include "envoy/grpc_conversation.h"
#include "envoy/grpc_stream.h"
#include "envoy/header_trimmer.h"
#include "envoy/http_conversation.h"
#include "envoy/json_messages.h"
#include "envoy/message_cutter.h"
#include "envoy/quota_stream.h"
#include "envoy/rules_files.h"
#include "envoy/rules_subscription.h"
#include "fuzz/bytes.h"
#include "tests/envoy/counting_service.h"

using namespace brigade;

namespace {

std::shared_ptr<const envoy::Rules> rules() {
  static const auto kRules = [] {
    const std::vector<envoy::RulesFile> files{
        {.name = "a",
         .text =
             "domain: d\ndescriptors:\n- {key: k, rate_limit: {unit: day, requests_per_unit: 1}}"
             "\n- {key: k, value: 'v*', rate_limit: {unit: day, requests_per_unit: 0}}"}};
    return std::make_shared<const envoy::Rules>(std::move(envoy::read_rules(files)).value());
  }();
  return kRules;
}

void ask(envoy::RateLimitService& service, std::string_view message) {
  const auto request = envoy::read_rate_limit_request(message);
  if (!request) {
    return;
  }
  int answers = 0;
  service.ask(*request, {}, [&](const envoy::RateLimitReply& reply) {
    ++answers;
    if (const auto* response = std::get_if<envoy::RateLimitResponse>(&reply)) {
      fuzz::require(response->statuses.size() == request->descriptors.size());
      fuzz::require(!envoy::to_json(*response).empty());
    }
  });
  fuzz::require(answers == 1);
}

void report(envoy::RateLimitService& service, std::string_view message) {
  const auto reports = envoy::read_quota_reports(message);
  if (!reports) {
    return;
  }
  envoy::QuotaStream stream(service);
  const auto actions = stream.report(*reports, {});
  fuzz::require(actions.size() <= reports->usages.size());
  fuzz::require(actions.empty() || !envoy::encode(actions).empty());
}

// Random bytes seldom make a stream with a long message, or a header block of several frames.
void cut(std::string_view bytes, std::uint8_t recipe) {
  using Kind = envoy::MessageCutter::Piece::Kind;
  envoy::MessageCutter cutter;
  cutter.add({"\0\0\x40\0\0", 5});
  for (const std::string_view piece : fuzz::pieces(bytes, recipe)) {
    cutter.add(piece);
    for (Kind kind = cutter.next().kind; kind != Kind::kNone; kind = cutter.next().kind) {
      if (kind == Kind::kMalformed || kind == Kind::kCompressed) {
        return;
      }
    }
    fuzz::require(cutter.held() <= bytes.size());
  }
}

void trim(std::string_view bytes, std::uint8_t recipe) {
  envoy::TrimmedBlock at_once;
  envoy::TrimmedBlock in_pieces;
  bool fits = at_once.add(bytes);
  for (const std::string_view piece : fuzz::pieces(bytes, recipe)) {
    fits = fits && in_pieces.add(piece);
  }
  fuzz::require(!fits || at_once.bytes() == in_pieces.bytes());
}

void converse(envoy::Conversation& conversation, std::string_view bytes, std::uint8_t recipe) {
  std::string out;
  for (const std::string_view piece : fuzz::pieces(bytes, recipe)) {
    if (!conversation.receive(piece, {})) {
      break;
    }
    out.clear();
    conversation.take_output(out);
    fuzz::require(conversation.held() < (std::size_t{4} << 20U) + 4 * bytes.size());
  }
  conversation.wake({});
  conversation.shut_down();
  conversation.take_output(out);
}

envoy::RulesSubscription subscription() {
  return {"me", [](const std::vector<envoy::RulesFile>& files) {
            const auto read = envoy::read_rules(files);
            return read ? base::ok() : base::Status(read.error());
          }};
}

void subscribe(std::string_view bytes, std::uint8_t recipe) {
  auto subscriber = subscription();
  envoy::GrpcStream stream(
      {.scheme = "http", .authority = "x", .method = envoy::kDiscoveryMethod},
      [&](std::string_view message) { stream.send(subscriber.answer(message).request); });
  stream.send(subscriber.begin());
  std::string out;
  for (const std::string_view piece : fuzz::pieces(bytes, recipe)) {
    stream.take_output(out);
    if (!stream.receive(piece)) {
      fuzz::require(!stream.problem().empty());
      break;
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) {
    return 0;
  }
  const std::string_view rest = fuzz::text(data, size).substr(2);
  envoy::CountingService decisions;
  decisions.bursts["envoy/d/k"] = 1;
  envoy::RateLimitService service(decisions, {.dynamic_metadata = data[0] >= 128}, [] {});
  service.use(rules());
  if (data[0] % 6 == 0) {
    // As JSON too: a changed body of /json seldom fits its Content-Length.
    const auto message = envoy::rate_limit_request_of_json(rest);
    ask(service, message ? std::string_view(*message) : rest);
  } else if (data[0] % 6 == 3) {
    fuzz::require(!subscription().answer(rest).request.empty());
  } else if (data[0] % 6 == 4) {
    subscribe(rest, data[1]);
  } else if (data[0] % 6 == 5) {
    report(service, rest);
    cut(rest, data[1]);
  } else if (data[0] % 6 == 1) {
    envoy::GrpcConversation grpc(service, [] {});
    converse(grpc, rest, data[1]);
    trim(rest, data[1]);
  } else {
    envoy::HttpConversation http(service, [] {});
    converse(http, rest, data[1]);
  }
  return 0;
}
