#include "api/http/http_check.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "api/http/http_acquire.h"
#include "api/http/visitor_keys.h"
#include "bucket/limit_kind.h"

namespace brigade::api {
namespace {

// The addresses before the one that a trusted proxy has seen are hearsay.
void read_visitor(const HttpRequest& request, const CheckOptions& options, std::string& key) {
  const std::string_view seen =
      options.proxies.visitor_in(last_header_value(request.headers, "x-forwarded-for"));
  if (!address_key(seen, key, options.prefixes) &&
      !address_key(request.client, key, options.prefixes)) {
    key.assign(request.client);
  }
}

void read_header_key(std::string_view name, std::string_view value,
                     bucket::VisitorPrefixes prefixes, CheckPart& part) {
  std::string& key = part.key;
  part.is_secret = false;
  const bool may_differ = value.contains(':') || prefixes.ipv4 != 32;
  if (is_secret_header(name)) {
    key = secret_key(value);
  } else if (!may_differ || !address_key(value, key, prefixes)) {
    key.assign(value);
    part.is_secret = is_redacted_header(name);
  }
}

// Fills a list of parts, reusing the strings that it had.
class PartsReader {
 public:
  PartsReader(const HttpRequest& request, const DecisionService& service,
              std::vector<CheckPart>& parts)
      : request_(request), service_(service), parts_(parts) {}

  // False when a name is not percent-encoded.
  bool read(std::string_view names, const CheckOptions& options) {
    std::string_view by = options.by;
    std::string_view header;
    for (bool more = true; more;) {
      more = names.contains(',');
      header = by.empty() ? header : take_item(by);  // the last one for all that follow
      CheckPart& part = add();
      part.cost = options.cost;
      part.is_secret = false;
      if (!decode_limit_name(take_item(names), part.limit)) {
        return false;
      }
      if (!service_.is_per_key(part.limit)) {
        part.key.clear();
      } else if (options.key.empty()) {
        read_keys(header, options);
      } else {
        part.key = options.key;
      }
    }
    parts_.resize(count_);
    return true;
  }

 private:
  CheckPart& add() { return count_++ < parts_.size() ? parts_[count_ - 1] : parts_.emplace_back(); }

  // Sets the key of the last part. Services differ in which value of a repeated header they take,
  // so each further value gets a part of its own.
  void read_keys(std::string_view header, const CheckOptions& options) {
    const std::size_t first = count_ - 1;
    const bool named = !header.empty() && header != "address" && header != "x-forwarded-for";
    std::string_view headers = named ? request_.headers : std::string_view();
    bool found = false;
    while (const auto value = take_header(headers, header)) {
      if (value->empty()) {
        continue;
      }
      if (std::exchange(found, true)) {
        add();
        parts_[count_ - 1] = parts_[first];
      }
      read_header_key(header, *value, options.prefixes, parts_[count_ - 1]);
      const std::string& key = parts_[count_ - 1].key;
      for (std::size_t i = first; i + 1 < count_; ++i) {
        if (parts_[i].key == key) {
          --count_;
          break;
        }
      }
    }
    if (!found) {
      read_visitor(request_, options, parts_[first].key);
    }
  }

  const HttpRequest& request_;
  const DecisionService& service_;
  std::vector<CheckPart>& parts_;
  std::size_t count_ = 0;
};

// Caddy forwards its visitor's query unless its configuration has one; Traefik never does. Both
// send the visitor's URL in this header, where the query may go on behind a '#'.
bool may_be_visitors(std::string_view query, const HttpRequest& request) {
  std::string_view uri = request.forwarded_query.empty()
                             ? header_value(request.headers, "x-forwarded-uri")
                             : request.forwarded_query;
  uri.remove_prefix(std::min(uri.find('?'), uri.size()));
  return !query.empty() && !uri.empty() && uri.substr(1).starts_with(query);
}

// Caddy asks under its visitor's Host and repeats it in X-Forwarded-Host. Proxies that never
// forward the query ask under Brigade's name.
enum class AskedAs : std::uint8_t { kBrigade, kVisitor, kUnknown };
AskedAs asked_as(const HttpRequest& request) {
  std::string_view headers = request.headers;
  const auto forwarded = take_header(headers, "x-forwarded-host");
  if (!forwarded) {
    return AskedAs::kBrigade;
  }
  if (*forwarded == request.host) {
    return AskedAs::kVisitor;
  }
  // Caddy rewrites a Host that is empty or has odd characters, and the reader cuts off a long one.
  constexpr std::size_t kAuthorityMax = 261;  // a DNS name and a port
  const bool plain = !forwarded->empty() && forwarded->size() <= kAuthorityMax &&
                     is_authority(*forwarded) && forwarded->find('%') == std::string_view::npos;
  return plain ? AskedAs::kBrigade : AskedAs::kUnknown;
}

// `check.charged` has the buckets of the reading without options, `others` those of the reading
// with them. The request must pass under both, and a bucket that both name is charged once. A
// query that is probably the visitor's must not spend the tokens of other visitors: their buckets
// are only peeked at.
void add_reading(std::vector<CheckPart> others, bool probably_visitors, CheckRequest& check) {
  for (CheckPart& part : others) {
    const auto same = std::find_if(
        check.charged.begin(), check.charged.end(),
        [&](const CheckPart& one) { return one.limit == part.limit && one.key == part.key; });
    const bool known = same != check.charged.end();
    if (known && same->cost >= part.cost) {
      continue;
    }
    const bool of_others = part.key.empty() ||
                           (!known && (!check.options.key.empty() || bucket::address_of(part.key)));
    if ((probably_visitors && of_others) || (!known && check.charged.size() == kCheckLimitsMax)) {
      check.peeked.push_back(std::move(part));
    } else if (known) {
      same->cost = part.cost;
    } else {
      check.charged.push_back(std::move(part));
    }
  }
}

// Requires: check.options are read.
std::optional<std::string> read_limits(std::string_view names, const HttpRequest& request,
                                       const DecisionService& service, CheckRequest& check) {
  if (static_cast<std::size_t>(std::count(names.begin(), names.end(), ',')) >= kCheckLimitsMax) {
    return "expected at most 32 limits";
  }
  if (!PartsReader(request, service, check.charged).read(names, check.options)) {
    return "expected names of limits, percent-encoded";
  }
  check.peeked.clear();
  check.refused = request.keys_dropped || check.charged.size() > kCheckLimitsMax;
  return std::nullopt;
}

void list_limits(CheckRequest& check) {
  check.limits.resize(check.charged.size());
  for (std::size_t i = 0; i < check.charged.size(); ++i) {
    check.limits[i] = check.charged[i].limit;
    check.charged[i].place = i;
  }
  check.left_out.clear();
}

}  // namespace

std::optional<std::string> read_check(std::string_view rest, const HttpRequest& request,
                                      const DecisionService& service, CheckRequest& check) {
  const CheckAddress address = split_check(rest, request.query);
  bool ambiguous = address.in_query && may_be_visitors(request.query, request);
  if (auto wrong = check.options.read(address)) {
    if (!ambiguous) {
      return wrong;
    }
    check.options = {};  // an ordinary query of the visitor
    ambiguous = false;
  }
  if (auto wrong = read_limits(address.limits, request, service, check)) {
    return wrong;
  }
  if (ambiguous && !check.refused) {
    check.options.id.clear();  // a visitor must not name a slot, nor get past a ceiling
    check.options.remote = false;
    std::vector<CheckPart> with_options = std::exchange(check.charged, {});
    PartsReader(request, service, check.charged).read(address.limits, {});
    const AskedAs asked = asked_as(request);
    check.refused = asked == AskedAs::kUnknown;
    add_reading(std::move(with_options), asked == AskedAs::kVisitor, check);
  }
  list_limits(check);
  return std::nullopt;
}

std::optional<std::string> read_done(std::string_view rest, const HttpRequest& request,
                                     const DecisionService& service, CheckRequest& done) {
  const CheckAddress address = split_check(rest, request.query);
  auto wrong = done.options.read(address, true);
  if (!wrong) {
    wrong = read_limits(address.limits, request, service, done);
  }
  list_limits(done);
  return wrong;
}

// A proxy that hands `undecided=503` to its visitor serves nothing, so nothing may be billed. One
// that asks for 403 is nginx, whose recipe fails open in the end.
bool CheckRequest::leave_out(std::string limit, const std::string& why) {
  const auto is_of_limit = [&](const CheckPart& part) { return part.limit == limit; };
  const bool fails_closed = options.statuses.undecided != 200 && options.statuses.refused != 403;
  if (fails_closed || std::ranges::all_of(charged, is_of_limit)) {
    return false;
  }
  std::erase_if(charged, is_of_limit);
  std::erase_if(peeked, is_of_limit);
  std::erase(limits, limit);
  left_out = left_out.empty() ? why : left_out;
  return true;
}

std::optional<std::string> needs_id(const std::string& limit, const DecisionService& service) {
  const bucket::LimitSpec* const spec = service.declared_limit(limit);
  if (spec == nullptr || !spec->has_slots()) {
    return std::nullopt;
  }
  return limit +
         ": this limit has `in_flight`: expected id=ID, and a call of /v1/done when the request "
         "ends; for a proxy that cannot do so, declare a rate with `adapt: {watch: NAME}`";
}

void redact_secrets(CheckRequest& check, const DecisionService& service) {
  for (auto* const parts : {&check.charged, &check.peeked}) {
    for (CheckPart& part : *parts) {
      if (std::exchange(part.is_secret, false)) {
        service.redact(part.limit, part.key);
      }
    }
  }
}

std::string_view class_in(const std::string& limit, const CheckOptions& options,
                          const DecisionService& service) {
  const bucket::LimitSpec* const spec =
      options.priority.empty() ? nullptr : service.declared_limit(limit);
  if (spec == nullptr || spec->priorities.empty()) {
    return {};
  }
  return spec->class_of(options.priority) != 0
             ? options.priority
             : std::ranges::max_element(spec->priorities, {}, &bucket::PrioritySpec::reserved)
                   ->name;
}

bool name_requests(const CheckRequest& check, const DecisionService& service,
                   std::span<node::AcquireRequest> requests, std::vector<std::string>& names) {
  if (check.options.id.empty() || service.is_overused(check.options.id)) {
    return false;
  }
  bool has_quota = false;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const bucket::LimitSpec* const spec = service.declared_limit(check.limits[i]);
    const bool is_strict = spec != nullptr && bucket::kind_of(*spec) == bucket::LimitKind::kStrict;
    if (is_strict || (spec != nullptr && spec->has_windows())) {
      has_quota = has_quota || spec->has_windows();
      names.resize(requests.size());
      // Apart from the names of programs and of other users. A check may name one bucket twice.
      names[i] = " check " + std::to_string(check.user) + ' ' +
                 std::to_string(check.charged[i].place) + ' ' + check.options.id;
      if (is_strict) {
        requests[i].id = names[i];
      } else {  // the log compares the costs of an id, and an owner does not
        requests[i].call = names[i] += ' ' + std::to_string(requests[i].cost.micro());
      }
    }
  }
  for (node::AcquireRequest& request : requests) {
    request.repeatable = has_quota || requests.size() > 1;
  }
  return has_quota;
}

HttpResponse check_response(std::span<const std::string> limits, const node::Decision& decision,
                            CheckStatuses statuses, const DecisionService* service,
                            std::int64_t wall_ms) {
  HttpResponse response{.content_type = ""};
  if (!decision.admitted()) {
    // A proxy that asks for 403 can take no 503 either. It has Brigade-Reason to go by.
    const bool is_busy = reason_of(decision) == node::Reason::kServerBusy;
    response.status = is_busy && statuses.refused == 429 ? 503 : statuses.refused;
    response.content_type = "text/plain; charset=utf-8";
    response.body = is_busy ? "server busy\n" : "too many requests\n";
  }
  const auto in_shadow = [](const node::Decision& one) {
    return one.source == node::Source::kShadow;
  };
  if (decision.admitted() &&
      (in_shadow(decision) || std::any_of(decision.each.begin(), decision.each.end(), in_shadow))) {
    response.headers.emplace_back("Brigade-Decision", "shadow");
  }
  // The time is rounded up, so that a client that waits until then is not early.
  add_limit_headers(response, limits, decision, service, statuses.x_ratelimit,
                    statuses.unix_reset ? (wall_ms + 999) / 1000 : 0);
  add_refusal_headers(response, limits, decision);
  return response;
}

// nginx would repeat a 503 at the other nodes, and each would charge the rates again.
HttpResponse partial_response(HttpResponse decided, const CheckRequest& check) {
  std::erase_if(decided.headers, [](const auto& one) { return one.first == "Brigade-Decision"; });
  decided.headers.emplace_back("Brigade-Decision", "partial");
  if (decided.status == 200) {
    const bool passes = check.options.statuses.undecided == 200;
    decided.status = passes ? 200 : 500;
    decided.content_type = "text/plain; charset=utf-8";
    decided.body = (passes ? check.left_out : "no decision") + "\n";
  }
  return decided;
}

HttpResponse undecided_response(int status, const std::string& why) {
  return {.status = status,
          .content_type = "text/plain; charset=utf-8",
          .headers = {{"Brigade-Decision", "none"}},
          .body = (status == 200 ? why : "no decision") + "\n"};
}

bool is_undecided(const HttpResponse& response) {
  return std::ranges::any_of(response.headers, [](const auto& header) {
    return header.first == "Brigade-Decision" && header.second == "none";
  });
}

}  // namespace brigade::api
