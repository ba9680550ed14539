#include "net/resolver.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <netdb.h>

namespace brigade::net {
namespace {

// Asio's own resolver has one thread for all names, and joins it when the process ends.
base::Result<Addresses> system_look_up(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int code = ::getaddrinfo(host.c_str(), nullptr, &hints, &first); code != 0) {
    return base::Error{code == EAI_SYSTEM ? std::generic_category().message(errno)
                                          : ::gai_strerror(code)};
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(first, &::freeaddrinfo);
  Addresses addresses;
  for (const addrinfo* one = first; one != nullptr; one = one->ai_next) {
    asio::ip::tcp::endpoint endpoint;
    if (one->ai_addrlen <= endpoint.capacity()) {
      std::memcpy(endpoint.data(), one->ai_addr, one->ai_addrlen);
      addresses.push_back(endpoint.address());
    }
  }
  return addresses;
}

std::optional<asio::ip::address> numeric_address(const std::string& host) {
  asio::error_code error;
  const auto address = asio::ip::make_address(host, error);
  return error ? std::nullopt : std::optional(address);
}

}  // namespace

asio::ip::address unmapped(const asio::ip::address& address) {
  if (address.is_v6() && address.to_v6().is_v4_mapped()) {
    return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
  }
  return address;
}

// How a look-up's thread reaches the loop, as long as there is one.
struct Resolver::Mailbox {
  std::mutex mutex;
  bool open = true;
};

Resolver::Resolver(asio::io_context& io)
    : asio::io_context::service(io), io_(io), mailbox_(std::make_shared<Mailbox>()) {
  // Services are shut down newest first: that of the timers must outlast this one.
  const asio::steady_timer first_timer(io);
}

void Resolver::shutdown() {
  {
    const std::lock_guard lock(mailbox_->mutex);
    mailbox_->open = false;
  }
  names_.clear();
}

void Resolver::resolve(const std::string& host, Done done) {
  Answer answer = known(host, settings_.remember);
  const auto found = names_.find(host);
  if (found != names_.end() && found->second.asked && !found->second.overdue) {
    found->second.waiting.push_back(std::move(done));
  } else {
    asio::post(io_, [done = std::move(done), answer = std::move(answer)] { done(answer); });
  }
}

Resolver::Answer Resolver::known(const std::string& host, base::Duration max_age) {
  if (const auto numeric = numeric_address(host)) {
    return {.addresses = {*numeric}, .problem = {}};
  }
  const Name* const name = refreshed(host, max_age);
  return name != nullptr
             ? name->answer
             : Answer{.addresses = {}, .problem = "too many DNS look-ups are under way"};
}

Resolver::Name* Resolver::refreshed(const std::string& host, base::Duration max_age) {
  if (names_.size() >= kNamesMax && !names_.contains(host)) {
    // Far more names than members: strangers made them up.
    std::erase_if(names_, [](const auto& one) {
      return !one.second.asked && one.second.answer.addresses.empty();
    });
    if (names_.size() >= kNamesMax) {
      std::erase_if(names_, [](const auto& one) { return !one.second.asked; });
    }
    if (names_.size() >= kNamesMax) {
      return nullptr;
    }
  }
  Name& name = names_.try_emplace(host, io_).first->second;
  const Clock::time_point now = Clock::now();
  const bool failing = !name.answer.problem.empty();
  const base::Duration life = failing ? std::max(settings_.remember, name.failure_took) : max_age;
  if (!name.asked && (!name.answered || now - *name.answered >= life)) {
    name.asked = now;
    name.overdue = false;
    watch(host, name, name.answered ? settings_.refresh_patience : settings_.patience);
    (failing ? queued_failing_ : queued_).push_back(host);
    start_threads();
  }
  return &name;
}

void Resolver::watch(const std::string& host, Name& name, base::Duration patience) {
  name.timer.expires_at(*name.asked + patience);
  name.timer.async_wait([this, host, patience, asked = name.asked](const asio::error_code& error) {
    const auto found = error ? names_.end() : names_.find(host);
    if (found == names_.end() || found->second.asked != asked) {
      return;
    }
    Name& slow = found->second;
    slow.overdue = true;
    if (patience < settings_.patience) {
      watch(host, slow, settings_.patience);
    } else if (slow.answer.problem.empty()) {
      set_problem(host, slow, "the name server does not answer");
    }
    answer_waiting(slow);
  });
}

void Resolver::start_threads() {
  while (threads_ < kThreadsMax) {
    const bool failing = queued_.empty();
    std::deque<std::string>& queue = failing ? queued_failing_ : queued_;
    if (queue.empty() || (failing && failing_threads_ >= kThreadsMax / 2)) {
      return;
    }
    start_thread(queue.front(), failing);
    queue.pop_front();
  }
}

void Resolver::start_thread(const std::string& host, bool failing) {
  ++threads_;
  failing_threads_ += failing ? 1 : 0;
  const auto report = [this, host, failing, mailbox = mailbox_](base::Result<Addresses> result) {
    const std::lock_guard lock(mailbox->mutex);
    if (mailbox->open) {
      asio::post(io_, [this, host, failing, result = std::move(result)] {
        --threads_;
        failing_threads_ -= failing ? 1 : 0;
        start_threads();
        finish(host, result);
      });
    }
  };
  try {
    std::thread([host, report, look_up = settings_.look_up] {
      report(look_up ? look_up(host) : system_look_up(host));
    }).detach();
  } catch (const std::system_error& error) {
    report(base::Error{std::string("no thread for it: ") + error.what()});
  }
}

void Resolver::finish(const std::string& host, const base::Result<Addresses>& result) {
  Name& name = names_.at(host);
  name.timer.cancel();
  name.answered = Clock::now();
  if (result && !result->empty()) {
    name.answer.addresses = *result;
    set_problem(host, name, {});
  } else {
    name.failure_took = *name.answered - *name.asked;
    set_problem(host, name, result ? "it has no address" : result.error().message);
  }
  name.asked.reset();
  answer_waiting(name);
}

void Resolver::set_problem(const std::string& host, Name& name, const std::string& reason) {
  const std::string problem = reason.empty() ? "" : "DNS look-up of " + host + " failed: " + reason;
  if (std::exchange(name.answer.problem, problem) != problem && settings_.changed) {
    settings_.changed(host, problem);
  }
}

// Callers may resolve further names, and so make this one be forgotten.
void Resolver::answer_waiting(Name& name) {
  const Answer answer = name.answer;
  for (const Done& done : std::exchange(name.waiting, {})) {
    done(answer);
  }
}

}  // namespace brigade::net
