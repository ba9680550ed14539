// What stock clients send beside the requests that they were started for: who they are, which
// protocol they speak, whether somebody is there.
#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"
#include "base/hex.h"

namespace brigade::api {
namespace {

// POST and HOST: end the connection.
constexpr std::array<std::string_view, 6> kForAnybody{"AUTH",  "HELLO", "QUIT",
                                                      "RESET", "POST",  "HOST:"};
constexpr std::array<std::string_view, 12> kForUsers{"PING",    "ROLE",     "ECHO",      "INFO",
                                                     "SELECT",  "CLIENT",   "COMMAND",   "CONFIG",
                                                     "CLUSTER", "READONLY", "READWRITE", "ASKING"};
// Subcommands of CLIENT that change nothing here: there are no keys to evict or track.
constexpr std::array<std::string_view, 8> kIdleSettings{"SETINFO", "NO-EVICT",           "NO-TOUCH",
                                                        "CAPA",    "TRACKING",           "CACHING",
                                                        "UNPAUSE", "MAINT_NOTIFICATIONS"};
// A client's name is echoed by short commands, which must not multiply into large answers.
constexpr std::size_t kClientNameMax = 256;

// What is in no list decides something, or is no command.
access::Permission needed_by(std::string_view name) {
  const auto is_name = [&](std::string_view known) { return same(name, known); };
  if (std::any_of(kForAnybody.begin(), kForAnybody.end(), is_name)) {
    return access::Permission::kNone;
  }
  return std::any_of(kForUsers.begin(), kForUsers.end(), is_name) ? access::Permission::kAny
                                                                  : access::Permission::kDecide;
}

// With the seed of the key hash, a user could make up a key that collides with somebody else's.
bool may_know_seed(const access::User& user) {
  return user.limits.empty() && user.keys.empty() &&
         (user.may.allow(access::Permission::kRead) || user.may.allow(access::Permission::kDecide));
}

}  // namespace

// ---- who may do what ----

bool RedisSession::allowed(const std::optional<std::string>& refusal) {
  if (refusal) {
    service_.denied(Protocol::kRedis, caller_.logged_in() ? Denial::kNotAllowed : Denial::kNoToken);
    add_error(caller_.logged_in() ? "NOPERM " + *refusal : "NOAUTH Authentication required.");
  }
  return !refusal;
}

bool RedisSession::may_run(std::string_view name) {
  return caller_.user().may.allow(access::Permission::kDecide) ||
         allowed(access::refusal(caller_.user(), needed_by(name)));
}

bool RedisSession::may_use(std::string_view limit, std::string_view key) {
  return allowed(access::limit_refusal(caller_.user(), limit)) &&
         allowed(access::key_refusal(caller_.user(), key));
}

// Whoever fails stays who he was, as with Redis.
bool RedisSession::login(std::string_view token) {
  const auto wrong = caller_.login(token);
  if (wrong) {
    failed_login_ = true;
    service_.denied(Protocol::kRedis, Denial::kWrongToken);
    add_error("WRONGPASS invalid username-password pair or user is disabled: " + *wrong);
  }
  return !wrong;
}

// AUTH token, or AUTH name token: the token says whose it is.
void RedisSession::auth() {
  if (!caller_.restricted()) {
    add_error("ERR no password is set");
  } else if (args_.size() != 2 && args_.size() != 3) {
    add_error("ERR wrong number of arguments: expected AUTH [name] token");
  } else if (login(args_.back())) {
    add("+OK\r\n");
  }
}

// ---- commands ----

void RedisSession::execute_common(std::string_view name) {
  if (same(name, "PING")) {
    if (args_.size() > 1) {
      add_bulk(args_[1]);
    } else {
      add("+PONG\r\n");
    }
  } else if (same(name, "ECHO") && args_.size() == 2) {
    add_bulk(args_[1]);
  } else if (same(name, "HELLO")) {
    hello();
  } else if (same(name, "SELECT") && args_.size() == 2) {
    if (args_[1] == "0") {
      add("+OK\r\n");
    } else {
      add_error("ERR DB index is out of range; there is only database 0");
    }
  } else if (same(name, "AUTH")) {
    auth();
  } else if (same(name, "RESET")) {
    caller_.logout();
    resp3_ = remote_ = false;
    name_.clear();
    add("+RESET\r\n");
  } else if (same(name, "CLIENT")) {
    client();
  } else if (same(name, "COMMAND")) {
    command();
  } else if (same(name, "CONFIG")) {
    config();
  } else if (same(name, "INFO")) {
    info();
  } else if (same(name, "ROLE")) {
    add("*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
  } else if (same(name, "MULTI")) {
    in_transaction_ = true;
    add_error(
        "ERR there are no transactions here, nothing up to EXEC is run: pipeline without MULTI "
        "(redis-py: pipeline(transaction=False)); several limits at once: POST /v1/acquire");
  } else if (same(name, "QUIT")) {
    add("+OK\r\n");
    closing_ = true;
  } else if (same(name, "POST") || same(name, "HOST:")) {
    // A web page can have a browser send them, and commands after them as the body.
    add_error("ERR this port speaks the Redis protocol, not HTTP");
    met_http_ = closing_ = true;
  } else {
    // Caches swallow this answer: then the node's log has the only trace of it.
    met_unknown_ = true;
    add_error("ERR unknown command or wrong number of arguments for '" +
              std::string(name.substr(0, 64)) +
              "'; Brigade is a rate limiter and stores no data: limits are asked with CL.THROTTLE, "
              "BRIGADE.ACQUIRE, BRIGADE.ACQUIREALL, BRIGADE.PEEK, BRIGADE.SETTLE, BRIGADE.RENEW, "
              "BRIGADE.USED, BRIGADE.REPORT, BRIGADE.PAUSE and BRIGADE.RESET");
  }
}

// Clients send MULTI, what is in it and EXEC in one go and read the answers afterwards: what
// follows a refused MULTI must not be charged.
void RedisSession::execute_in_transaction(std::string_view name) {
  if (same(name, "EXEC")) {
    add_error("EXECABORT Transaction discarded: there are no transactions here");
  } else if (same(name, "DISCARD")) {
    add("+OK\r\n");
  } else if (same(name, "RESET") || same(name, "QUIT")) {
    execute_common(name);
  } else {
    add_error("ERR not run: it follows MULTI, which is refused here; EXEC or DISCARD ends that");
    return;
  }
  in_transaction_ = false;
}

void RedisSession::client() {
  const std::string_view what = args_.size() > 1 ? args_[1] : std::string_view();
  const auto is_what = [&](std::string_view known) { return same(what, known); };
  if (is_what("ID")) {
    add_number(id_);
  } else if (is_what("GETNAME")) {
    name_.empty() ? add_null() : add_bulk(name_);
  } else if (is_what("SETNAME") && args_.size() == 3) {
    name_ = args_[2].substr(0, kClientNameMax);
    add("+OK\r\n");
  } else if (is_what("INFO") || is_what("LIST")) {  // a client sees only itself
    std::string name = name_;
    std::replace_if(name.begin(), name.end(), [](char c) { return c <= ' ' || c == '='; }, '_');
    add_bulk("id=" + std::to_string(id_) + " name=" + name +
             " age=0 idle=0 flags=N db=0 sub=0 psub=0 multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 "
             "oll=0 omem=0 tot-mem=0 resp=" +
             (resp3_ ? "3\n" : "2\n"));
  } else if (is_what("ROUTE") && args_.size() == 3) {
    route(args_[2]);
  } else if (is_what("REMOTE") && args_.size() == 2) {
    remote_ = true;
    add("+OK\r\n");
  } else if (is_what("TAGS") && args_.size() == 2) {
    add_number(kTagsMax);
  } else if (is_what("GETREDIR")) {
    add_number(-1);
  } else if (std::any_of(kIdleSettings.begin(), kIdleSettings.end(), is_what) ||
             (is_what("REPLY") && args_.size() == 3 && same(args_[2], "ON"))) {
    add("+OK\r\n");
  } else {
    add_error("ERR unknown subcommand or wrong number of arguments for 'CLIENT " +
              std::string(what.substr(0, 64)) +
              "'; expected ID, GETNAME, SETNAME name, INFO, REMOTE, TAGS or ROUTE limit");
  }
}

void RedisSession::route(std::string_view limit) {
  // Clients ask by themselves, so a refusal does not count as a denied request.
  if (caller_.restricted() && !may_know_seed(caller_.user())) {
    add_error("NOPERM routes are told to users who may read or decide on all limits and keys");
    return;
  }
  const auto route = service_.route(limit);
  if (!route) {
    add_error("UNAVAILABLE this node has not joined a cluster yet");
    return;
  }
  std::string leaders;
  for (std::size_t shard = 0; shard < route->leaders.size(); ++shard) {
    leaders += shard > 0 ? "," : "";
    leaders += route->leaders[shard] ? base::text(route->leaders[shard]) : "-";
  }
  constexpr int kDigits = 16;
  add("*4\r\n");
  add_bulk(base::text(route->node));
  add_bulk(base::hex(route->seed, kDigits));
  add_bulk(base::hex(route->placement, kDigits));
  add_bulk(leaders);
}

// No command is described: a standalone client does not route by keys.
void RedisSession::command() {
  const std::string_view what = args_.size() > 1 ? args_[1] : std::string_view();
  if (same(what, "COUNT")) {
    add_number(0);
  } else if (same(what, "DOCS")) {
    add(resp3_ ? "%0\r\n" : "*0\r\n");
  } else if (same(what, "INFO")) {
    add_array(args_.size() - 2);
    for (std::size_t i = 2; i < args_.size(); ++i) {
      add_null();
    }
  } else {
    add("*0\r\n");
  }
}

// INFO [section ...]
void RedisSession::info() {
  const auto asks_for = [&](std::string_view section) {
    std::string upper(section);
    std::transform(upper.begin(), upper.end(), upper.begin(),
                   [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; });
    return std::any_of(args_.begin() + 1, args_.end(),
                       [&](std::string_view one) { return same(one, upper); });
  };
  std::string text;
  for (std::string_view rest = info_; rest.starts_with("# ");) {
    const std::string_view section = rest.substr(0, rest.find("# ", 1));
    if (asks_for(section.substr(2, section.find('\r') - 2))) {
      text += section;
    }
    rest.remove_prefix(section.size());
  }
  const bool all =
      args_.size() == 1 || asks_for("all") || asks_for("default") || asks_for("everything");
  add_bulk(all ? info_ : text);
}

// redis-benchmark asks for `save` and `appendonly`.
void RedisSession::config() {
  if (args_.size() < 3 || !same(args_[1], "GET")) {
    add_error(
        "ERR unknown subcommand or wrong number of arguments: expected CONFIG GET name; "
        "nodes are configured by their flags");
    return;
  }
  const bool save = args_.size() == 3 && same(args_[2], "SAVE");
  if (!save && !(args_.size() == 3 && same(args_[2], "APPENDONLY"))) {
    add(resp3_ ? "%0\r\n" : "*0\r\n");
    return;
  }
  add(resp3_ ? "%1\r\n" : "*2\r\n");
  add_bulk(args_[2]);
  add_bulk(save ? "" : "no");
}

// Behind the version: AUTH name token, and SETNAME name. False: the login failed.
bool RedisSession::read_hello_options() {
  std::optional<std::string_view> name;
  for (std::size_t at = 2; at + 1 < args_.size(); at += 2) {
    if (same(args_[at], "SETNAME")) {
      name = args_[at + 1];
    } else if (same(args_[at], "AUTH") && at + 2 < args_.size()) {
      ++at;
      if (caller_.restricted() && !login(args_[at + 1])) {
        return false;
      }
    }
  }
  if (name) {
    name_ = name->substr(0, kClientNameMax);
  }
  return true;
}

void RedisSession::hello() {
  if (args_.size() > 1) {
    std::int64_t version = 0;
    if (!to_integer(args_[1], version) || (version != 2 && version != 3)) {
      add_error("NOPROTO unsupported protocol version");
      return;
    }
    if (!read_hello_options()) {
      return;
    }
    resp3_ = version == 3;
  }
  add(resp3_ ? "%5\r\n" : "*10\r\n");
  add_bulk("server");
  add_bulk("brigade");
  add_bulk("version");
  add_bulk("7.0.0");
  add_bulk("proto");
  add_number(resp3_ ? 3 : 2);
  add_bulk("mode");
  add_bulk(service_.is_redis_cluster() ? "cluster" : "standalone");
  add_bulk("role");
  add_bulk("master");
}

}  // namespace brigade::api
