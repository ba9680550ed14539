// One HTTP connection's requests: routes them to the gateway, keeps those that wait for a decision.
//
// Threads: single-threaded (the loop's). Knows no socket: the server hands requests in.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "access/access_control.h"
#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/http/http_acquire.h"
#include "api/http/http_check.h"
#include "api/http/http_message.h"
#include "api/http/http_routes.h"
#include "api/http/key_warnings.h"

namespace brigade::api {

class HttpSession final : public DecisionReceiver {
 public:
  // Called exactly once per request, at once or later; never after the session has ended, but for
  // control requests that the node answers afterwards.
  using Answer = std::function<void(HttpResponse)>;
  // Milliseconds since 1970.
  using WallClock = std::function<std::int64_t()>;

  // `own_names`: what this node is called besides its addresses (http_browser_rules.h). Requires:
  // they and both services outlive the session.
  HttpSession(DecisionService& service, AdminService& admin, WallClock wall_clock,
              std::span<const std::string> own_names = {}, OpenLevels open_levels = nullptr);
  ~HttpSession() override;
  HttpSession(const HttpSession&) = delete;
  HttpSession& operator=(const HttpSession&) = delete;

  // Whether a balancer or an orchestrator asks: it is answered before and whatever others are not.
  [[nodiscard]] static bool checks_health(const HttpRequest& request) {
    return request.path == "/healthz" || request.path == "/readyz";
  }
  // The routes that a session answers by itself: decisions, and what this node knows.
  static std::span<const RouteEntry> decision_routes();
  static std::span<const RouteEntry> local_routes();
  // `has_left` tells whether the client has closed the connection, though that is not read yet.
  void watch_client(std::function<bool()> has_left) { has_left_ = std::move(has_left); }
  void handle(const HttpRequest& request, Answer answer);
  // The users were replaced: false when what waits was asked with a token that is worth nothing
  // now.
  [[nodiscard]] bool renew() { return parked_.empty() || caller_.renew(); }
  // The connection is gone: what waits is given up and not answered any more.
  void end();
  [[nodiscard]] std::size_t waiting() const { return parked_.size(); }

  void decided(std::uint64_t token, const node::Decision& decision) override;
  void settled(std::uint64_t token, const node::SettleReply& reply) override;
  [[nodiscard]] bool asks_for_proxy() const override { return of_proxy_; }

 private:
  struct Parked {
    std::vector<std::string> limits;
    bool all = false;
    bool pauses = false;
    std::uint64_t user = 0;                             // whose reservations
    std::optional<CheckStatuses> check = std::nullopt;  // a proxy asked
    bool peeks = false;                                 // at a bucket of that check
    std::string client = {};                            // the proxy's address
    HttpResponse (*settled)(const node::SettleReply&) = nullptr;
    Answer answer;
  };

  // Takes the caller from the request's token. Why the request is not carried out; nullopt if it
  // is.
  std::optional<HttpResponse> identify(const HttpRequest& request, access::Permission needs);
  std::optional<HttpResponse> refuse(Denial reason, const std::string& message);
  // Why this user may not have it; nullopt if it may: then the item is as the node is to see it.
  std::optional<HttpResponse> claim(AcquireItem& item);
  void manage(const Routed& routed, const HttpRequest& request, Answer answer);
  void acquire(const HttpRequest& request, Answer answer);
  [[nodiscard]] HttpResponse acquired(const Parked& parked, node::Decision decision) const;
  void pause(const HttpRequest& request, Answer answer);
  void check(const Routed& routed, const HttpRequest& request, Answer answer);
  // Leaves the limits that the proxy may not use out of check_. Returns why it gets no decision.
  std::optional<std::string> refuse_proxy(const HttpRequest& request, access::Permission needs);
  // Peeks at check_'s buckets that are not charged, one after the other, and then charges the
  // others.
  void run_check(std::string_view client, Answer answer);
  std::optional<node::Decision> charge(const CheckRequest& check, std::uint64_t token);
  // Whether the decision is a mistake in one limit, which has now been left out of check_.
  bool leaves_out(const node::Decision& decision);
  HttpResponse checked(const std::vector<std::string>& limits, const node::Decision& decision,
                       CheckStatuses statuses, std::string_view client);
  void done(const Routed& routed, const HttpRequest& request, Answer answer);
  // Why the proxy's request to /v1/done is not carried out; nullopt if it is: it is in check_ then.
  std::optional<HttpResponse> accept_done(const Routed& routed, const HttpRequest& request);
  void settle(const HttpRequest& request, bool renews, Answer answer);
  void report_use(const HttpRequest& request, Answer answer);
  void run_settle(const node::SettleRequest& request, Answer answer);
  HttpResponse report(const HttpRequest& request);
  [[nodiscard]] HttpResponse history(const Routed& routed, const HttpRequest& request);
  [[nodiscard]] HttpResponse metrics();
  [[nodiscard]] HttpResponse readiness(const HttpRequest& request) const;

  DecisionService& service_;
  AdminService& admin_;
  WallClock wall_clock_;
  std::span<const std::string> own_names_;
  OpenLevels open_levels_;
  std::function<bool()> has_left_;
  access::Caller caller_;  // of the latest request
  CheckRequest check_;     // likewise
  bool of_proxy_ = false;  // likewise
  std::uint64_t next_token_ = 1;
  std::unordered_map<std::uint64_t, Parked> parked_;
};

}  // namespace brigade::api
