// Calls Brigade with hiredis, and fails over between nodes. It never repeats a request that may
// have been charged. Build it with: g++ -std=c++23 -o limiter limiter.cc -lhiredis

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <hiredis/hiredis.h>

struct Decision {
  bool decided = false;
  bool admitted = true;  // fails open: set it to false to fail closed
  long long retry_after_ms = -1;
};

// Give each thread its own.
class Limiter {
 public:
  Limiter(const std::string& addresses, const char* token) : token_(token ? token : "") {
    std::istringstream list(addresses);
    for (std::string one; std::getline(list, one, ',');) {
      nodes_.push_back(one);
    }
    at_ = std::random_device()() % nodes_.size();  // so that clients spread over the nodes
  }

  Decision acquire(const std::string& limit, const std::string& key) {
    for (std::size_t tries = 0; tries < nodes_.size(); ++tries) {
      if (!is_alive()) {
        continue;
      }
      const Reply reply = ask("BRIGADE.ACQUIRE %s KEY %b", limit.c_str(), key.data(), key.size());
      if (reply && reply->type == REDIS_REPLY_ARRAY) {
        return {true, reply->element[0]->integer == 1, reply->element[2]->integer};
      }
      leave(reply);
      if (!reply || std::string_view(reply->str).starts_with("UNCERTAIN")) {
        break;  // it may have been charged
      }
    }
    return {};
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;
  static constexpr timeval kTimeout{0, 200'000};

  template <typename... Words>
  Reply ask(const char* format, Words... words) {
    asked_at_ = Clock::now();
    return {static_cast<redisReply*>(redisCommand(connection_.get(), format, words...)),
            freeReplyObject};
  }

  // A new or idle connection must answer first, so that a dead node does not get the request.
  bool is_alive() {
    if (connection_ && Clock::now() - asked_at_ < std::chrono::seconds(1)) {
      return true;
    }
    if (!connection_) {
      const std::string& node = nodes_[at_];
      const std::size_t colon = node.rfind(':');
      connection_.reset(redisConnectWithTimeout(node.substr(0, colon).c_str(),
                                                std::stoi(node.substr(colon + 1)), kTimeout));
      if (!connection_) {
        throw std::bad_alloc();
      }
      if (!connection_->err) {
        redisSetTimeout(connection_.get(), kTimeout);
      }
    }
    const Reply reply = token_.empty() ? ask("PING") : ask("AUTH %s", token_.c_str());
    if (reply && reply->type != REDIS_REPLY_ERROR) {
      return true;
    }
    leave(reply);
    return false;
  }

  void leave(const Reply& reply) {
    std::cerr << nodes_[at_] << ": " << (reply ? reply->str : connection_->errstr) << '\n';
    connection_.reset();  // a late answer must not be taken for the next one
    at_ = (at_ + 1) % nodes_.size();
  }

  std::vector<std::string> nodes_;
  std::string token_;
  std::size_t at_;
  std::unique_ptr<redisContext, decltype(&redisFree)> connection_{nullptr, redisFree};
  Clock::time_point asked_at_;
};

// Asks the limit `export` for each key on the standard input.
int main(int argc, char** argv) {
  if (argc != 2) {
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);  // a node that closes the connection must not end the program
  Limiter limiter(argv[1], std::getenv("LIMITER_TOKEN"));
  for (std::string key; std::getline(std::cin, key);) {
    const Decision decision = limiter.acquire("export", key);
    std::cout << (!decision.decided   ? "undecided"
                  : decision.admitted ? "admitted"
                                      : "refused")
              << '\n'
              << std::flush;
  }
}
