#include "generator.h"

#include <algorithm>
#include <random>
#include <stdexcept>
#include <utility>

#include <sys/prctl.h>

namespace brigade::load {
namespace {

constexpr auto kPatience = std::chrono::seconds(30);
// Keeps a server that gets few keys from piling up the keys of the others without bound.
constexpr std::uint64_t kMostDrawnAhead = 1024;

Clock::duration from_seconds(double seconds) {
  return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
}

std::string padded(std::uint64_t number, std::size_t size) {
  const std::string digits = std::to_string(number);
  return std::string(size - digits.size(), '0') + digits;
}

void replace_all(std::string& text, std::string_view mark, const std::string& with) {
  for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at)) {
    text.replace(at, mark.size(), with);
  }
}

}  // namespace

Generator::Generator(const Settings& settings)
    : settings_(settings),
      keys_(settings.keys, settings.spread, settings.seed),
      servers_(settings.ports.size()) {
  if (!settings.owners_of.empty()) {
    owners_.emplace(settings.ports, settings.owners_of);
  }
  const std::size_t each = std::max<std::size_t>(1, settings.connections / servers_.size());
  for (std::size_t server = 0; server < servers_.size(); ++server) {
    for (std::size_t i = 0; i < each; ++i) {
      const Connection& added = servers_[server].connections.emplace_back(settings.ports[server]);
      polled_.push_back({.fd = added.descriptor(), .events = POLLIN, .revents = 0});
    }
  }
}

std::vector<Clock::duration> Generator::run() {
  const Clock::time_point end = Clock::now() + from_seconds(settings_.seconds);
  if (settings_.rate > 0) {
    keep_rate(end);
  } else {
    keep_busy(end);
  }
  const Clock::time_point given_up = Clock::now() + kPatience;
  while (!all_answered()) {
    if (Clock::now() >= given_up) {
      throw std::runtime_error(std::to_string(sent_ - latencies_.size()) + " replies are missing");
    }
    receive(given_up);
  }
  return std::move(latencies_);
}

bool Generator::all_answered() const {
  return std::ranges::all_of(servers_, [](const Server& server) {
    return std::ranges::all_of(server.connections,
                               [](const Connection& one) { return one.unanswered() == 0; });
  });
}

// Returns the server that will be asked for the key.
Generator::Server& Generator::draw_key() {
  std::string key = "user:" + padded(settings_.skip + keys_.next(), 10);
  const std::size_t next = drawn_++ % servers_.size();
  Server& server = servers_[owners_ ? owners_->of(key).value_or(next) : next];
  server.keys.push_back(std::move(key));
  return server;
}

void Generator::add_request(Server& server, Connection& connection, Clock::time_point due) {
  std::string request = settings_.request;
  replace_all(request, "{key}", server.keys.front());
  if (request.find("{id}") != std::string::npos) {
    replace_all(request, "{id}", padded(settings_.seed, 20) + padded(sent_, 12));
  }
  server.keys.pop_front();
  connection.add(request, due);
  ++sent_;
}

void Generator::keep_busy(Clock::time_point end) {
  while (sent_ < settings_.requests && Clock::now() < end) {
    for (Server& server : servers_) {
      for (Connection& connection : server.connections) {
        if (connection.unanswered() == 0) {
          fill(server, connection);
        }
      }
    }
    if (!all_answered()) {
      receive(end);
    }
  }
}

// Sends a whole pipeline, or what is left of the run's requests.
void Generator::fill(Server& server, Connection& connection) {
  while (server.keys.size() < settings_.pipeline && drawn_ < settings_.requests) {
    if (drawn_ - sent_ >= kMostDrawnAhead + settings_.pipeline * servers_.size()) {
      return;
    }
    draw_key();
  }
  const Clock::time_point now = Clock::now();
  while (connection.unanswered() < settings_.pipeline && !server.keys.empty()) {
    add_request(server, connection, now);
  }
  if (!settings_.after.empty() && connection.unanswered() > 0) {
    connection.add(settings_.after, std::nullopt);
  }
  connection.flush();
}

void Generator::keep_rate(Clock::time_point end) {
  prctl(PR_SET_TIMERSLACK, 1);  // by default a sleep ends up to 50 us late
  std::mt19937_64 random(~settings_.seed);
  std::exponential_distribution<double> gap(settings_.rate);
  for (Clock::time_point due = Clock::now(); sent_ < settings_.requests && due < end;) {
    receive(due);
    if (Clock::now() >= due) {
      Server& server = draw_key();
      // Replies keep the order of their requests, so a busy connection would add a wait.
      Connection& idlest = *std::min_element(
          server.connections.begin(), server.connections.end(),
          [](const Connection& a, const Connection& b) { return a.unanswered() < b.unanswered(); });
      add_request(server, idlest, due);
      idlest.flush();
      due += from_seconds(gap(random));
    }
  }
}

// Waits for replies, at the longest `until`, and reads those that have arrived.
void Generator::receive(Clock::time_point until) {
  if (owners_) {
    owners_->follow(Clock::now());
  }
  const std::int64_t wait_ns =
      std::max<std::int64_t>(0, std::chrono::nanoseconds(until - Clock::now()).count());
  const timespec wait{.tv_sec = wait_ns / 1'000'000'000, .tv_nsec = wait_ns % 1'000'000'000};
  if (ppoll(polled_.data(), polled_.size(), &wait, nullptr) <= 0) {
    return;
  }
  auto polled = polled_.begin();
  for (Server& server : servers_) {
    for (Connection& connection : server.connections) {
      if ((polled++)->revents != 0) {
        connection.receive(latencies_);
      }
    }
  }
}

}  // namespace brigade::load
