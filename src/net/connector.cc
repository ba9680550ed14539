#include "net/connector.h"

#include <utility>

#include <asio/ip/address.hpp>
#include <asio/post.hpp>

namespace brigade::net {

using asio::ip::tcp;

Connector::Connector(asio::io_context& io)
    : resolver_(asio::use_service<Resolver>(io)), socket_(io), timer_(io), next_try_(io) {}

void Connector::begin(const std::string& address, base::Duration patience, Done done) {
  address_ = address;
  done_ = std::move(done);
  timer_.expires_after(patience);
  timer_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (!error) {
      self->fail(self->tries_ > 0 || is_numeric(self->target_.host)
                     ? "timed out"
                     : "DNS look-up of " + self->target_.host + " timed out");
    }
  });
  const auto target = parse_host_port(address);
  if (!target) {
    asio::post(socket_.get_executor(),
               [self = shared_from_this(), target] { self->fail(target.error().message); });
    return;
  }
  target_ = *target;
  resolver_.resolve(target_.host, [self = shared_from_this()](const Resolver::Answer& answer) {
    if (answer.addresses.empty()) {
      self->fail(answer.problem);
    } else {
      self->resolved_ = answer;
      self->connect();
    }
  });
}

void Connector::connect() {
  if (!done_) {
    return;
  }
  asio::error_code ignored;
  socket_.close(ignored);
  // A look-up that was too slow for the first try may have ended since.
  if (auto latest = resolver_.known(target_.host, base::Duration::max());
      !latest.addresses.empty()) {
    resolved_ = std::move(latest);
  }
  const Addresses& addresses = resolved_.addresses;
  const tcp::endpoint endpoint(addresses[tries_ % addresses.size()], target_.port);
  ++tries_;
  next_try_.expires_after(kTryFor);
  next_try_.async_wait([self = shared_from_this(), number = tries_](const asio::error_code& error) {
    if (!error && number == self->tries_) {
      self->connect();
    }
  });
  socket_.async_connect(
      endpoint, [self = shared_from_this(), number = tries_](const asio::error_code& error) {
        if (number != self->tries_) {
          return;  // the next one took its place
        }
        if (!error) {
          self->end(std::move(self->socket_));
        } else if (++self->errors_ < self->resolved_.addresses.size()) {
          self->connect();
        } else {
          self->fail(error.message());
        }
      });
}

void Connector::fail(const std::string& reason) {
  const std::string stale =
      resolved_.problem.empty() ? "" : " at its last known address (" + resolved_.problem + ")";
  end(base::Error{"cannot reach " + address_ + stale + ": " + reason});
}

void Connector::end(base::Result<tcp::socket> result) {
  const Done done = std::exchange(done_, nullptr);
  if (done) {
    cancel();
    done(std::move(result));
  }
}

void Connector::cancel() {
  done_ = nullptr;
  timer_.cancel();
  next_try_.cancel();
  asio::error_code ignored;
  socket_.close(ignored);
}

}  // namespace brigade::net
