// Look-ups go to a name server that is a function here; tests/e2e/dns has the system's resolver.
#include "net/resolver.h"

#include <condition_variable>
#include <mutex>

#include <doctest/doctest.h>

#include "net/connector.h"
#include "tests/e2e/io_loop.h"

namespace brigade::net::resolver_test {
namespace {

// Names that begin with "hang" get no answer until release(); those without a record fail.
class NameServer {
 public:
  base::Result<Addresses> look_up(const std::string& host) {
    std::unique_lock lock(mutex_);
    ++asked_[host];
    ++running_;
    released_.wait(lock, [&] { return open_ || !(all_hang_ || host.starts_with("hang")); });
    --running_;
    const auto found = records_.find(host);
    if (found == records_.end()) {
      return base::Error{"no such name"};
    }
    return Addresses{asio::ip::make_address(found->second)};
  }
  void set(const std::string& host, const std::string& address) {
    const std::lock_guard lock(mutex_);
    records_[host] = address;
  }
  void erase(const std::string& host) {
    const std::lock_guard lock(mutex_);
    records_.erase(host);
  }
  void hang_all() {
    const std::lock_guard lock(mutex_);
    all_hang_ = true;
  }
  void release() {
    const std::lock_guard lock(mutex_);
    open_ = true;
    released_.notify_all();
  }
  std::size_t asked(const std::string& host) {
    const std::lock_guard lock(mutex_);
    return asked_[host];
  }
  std::size_t running() {
    const std::lock_guard lock(mutex_);
    return running_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable released_;
  std::map<std::string, std::string> records_;
  std::map<std::string, std::size_t> asked_;
  std::size_t running_ = 0;
  bool all_hang_ = false;
  bool open_ = false;
};

constexpr base::Duration kLong = std::chrono::hours(1);
constexpr base::Duration kShort = base::milliseconds(1);

struct Names {
  Names() { server->set("good", "127.0.0.1"); }
  ~Names() {
    io.reset();  // while look-ups still hang
    server->release();
  }
  Names(const Names&) = delete;
  Names& operator=(const Names&) = delete;

  void configure(base::Duration remember, base::Duration refresh_patience,
                 base::Duration patience) {
    resolver.configure(
        {.look_up = [shared = server](const std::string& host) { return shared->look_up(host); },
         .changed = [this](const std::string&,
                           const std::string& problem) { logged.push_back(problem); },
         .remember = remember,
         .refresh_patience = refresh_patience,
         .patience = patience});
  }
  Resolver::Answer resolve(const std::string& host) {
    std::optional<Resolver::Answer> answer;
    resolver.resolve(host, [&](const Resolver::Answer& one) { answer = one; });
    CHECK_FALSE(answer);
    REQUIRE(run_until(*io, [&] { return answer.has_value(); }));
    return *answer;
  }
  // The error, or nothing.
  std::string dial(const std::string& address) {
    std::optional<std::string> outcome;
    std::make_shared<Connector>(*io)->begin(address, kLong,
                                            [&](const base::Result<asio::ip::tcp::socket>& socket) {
                                              outcome = socket ? "" : socket.error().message;
                                            });
    REQUIRE(run_until(*io, [&] { return outcome.has_value(); }));
    return *outcome;
  }

  std::shared_ptr<NameServer> server = std::make_shared<NameServer>();
  std::unique_ptr<asio::io_context> io = std::make_unique<asio::io_context>();
  Resolver& resolver = asio::use_service<Resolver>(*io);
  std::vector<std::string> logged;
};

Addresses only(const char* address) {
  return {asio::ip::make_address(address)};
}

}  // namespace

TEST_SUITE("net/resolver") {
  TEST_CASE("names that hang delay no other name, and are asked for once") {
    Names names;
    names.configure(kLong, kLong, kLong);
    for (int i = 0; i < 50; ++i) {
      names.resolver.resolve("hang" + std::to_string(i % 10), [](const Resolver::Answer&) {});
    }
    CHECK(names.resolve("good").addresses == only("127.0.0.1"));
    REQUIRE(run_until(*names.io, [&] { return names.server->running() == 10; }));
    CHECK(names.server->asked("hang3") == 1);
  }

  TEST_CASE("answers and failures are remembered, and numbers are never looked up") {
    Names names;
    names.configure(kLong, kLong, kLong);
    for (int i = 0; i < 3; ++i) {
      CHECK(names.resolve("good").problem.empty());
      CHECK(names.resolve("gone").problem == "DNS look-up of gone failed: no such name");
      CHECK(names.resolve("::1").addresses == only("::1"));
    }
    CHECK(names.server->asked("good") == 1);
    CHECK(names.server->asked("gone") == 1);
    CHECK(names.server->asked("::1") == 0);
    CHECK(names.logged == std::vector<std::string>{"DNS look-up of gone failed: no such name"});
  }

  TEST_CASE("a dial of a name that gets no answer blames DNS, and a late answer counts") {
    Names names;
    names.configure(kLong, kShort, kShort);
    CHECK(names.dial("hang:1") ==
          "cannot reach hang:1: DNS look-up of hang failed: the name server does not answer");
    names.server->set("hang", "127.0.0.2");
    names.server->release();
    REQUIRE(run_until(*names.io, [&] { return names.logged.size() == 2; }));
    CHECK(names.logged.back().empty());
    CHECK(names.resolve("hang").addresses == only("127.0.0.2"));
  }

  TEST_CASE("the last good address is dialled while look-ups fail or hang") {
    Names names;
    names.configure(base::Duration::zero(), kLong, kLong);
    const asio::ip::tcp::acceptor listener(*names.io, {asio::ip::make_address("127.0.0.1"), 0});
    const std::string address = "good:" + std::to_string(listener.local_endpoint().port());
    CHECK(names.dial(address) == "");
    SUBCASE("they fail") {
      names.server->erase("good");
      CHECK(names.dial(address) == "");
      CHECK(names.logged.size() == 1);
    }
    SUBCASE("they hang") {
      names.configure(base::Duration::zero(), kShort, kLong);
      names.server->hang_all();
      CHECK(names.dial(address) == "");
    }
    SUBCASE("they bring another address") {
      names.server->set("good", "127.0.0.2");
      CHECK(names.resolve("good").addresses == only("127.0.0.2"));
    }
  }

  TEST_CASE("threads are bounded, and names beyond them get their turn") {
    Names names;
    names.configure(kLong, kLong, kLong);
    constexpr std::size_t kNames = 3 * Resolver::kThreadsMax;
    std::size_t answered = 0;
    for (std::size_t i = 0; i < kNames; ++i) {
      names.resolver.resolve("hang" + std::to_string(i),
                             [&](const Resolver::Answer&) { ++answered; });
    }
    REQUIRE(run_until(*names.io, [&] { return names.server->running() >= Resolver::kThreadsMax; }));
    run_for(*names.io, std::chrono::milliseconds(20));
    CHECK(names.server->running() == Resolver::kThreadsMax);
    names.server->release();
    CHECK(run_until(*names.io, [&] { return answered == kNames; }));
  }

  TEST_CASE("an IPv4 sender at a dual-stack socket is an IPv4 address") {
    CHECK(unmapped(asio::ip::make_address("::ffff:10.0.0.1")).to_string() == "10.0.0.1");
    CHECK(unmapped(asio::ip::make_address("::1")).to_string() == "::1");
  }
}

}  // namespace brigade::net::resolver_test
