#include "api/socket/listener.h"

#include <chrono>
#include <utility>

#include "api/socket/connection_limiter.h"

namespace brigade::api {
namespace {

using asio::ip::tcp;

constexpr std::chrono::milliseconds kAgain(100);
// Connections that are taken in one turn of the loop. One at a time, whoever comes behind a crowd
// would wait for as many turns, and turns are long while clients ask for much.
constexpr int kAtOnce = 64;

}  // namespace

Listener::Listener(tcp::acceptor acceptor, Accepted accepted)
    : acceptor_(std::move(acceptor)),
      io_(static_cast<asio::io_context&>(acceptor_.get_executor().context())),
      again_(acceptor_.get_executor()),
      accepted_(std::move(accepted)) {
  acceptor_.non_blocking(true);
  accept();
}

void Listener::stop() {
  std::error_code ignored;
  acceptor_.close(ignored);
  again_.cancel();
}

void Listener::accept() {
  acceptor_.async_accept(io_.get_executor(), [this, alive = std::weak_ptr<int>(alive_)](
                                                 std::error_code error, Socket socket) {
    if (alive.expired() || !acceptor_.is_open()) {
      return;
    }
    if (error) {
      accept_soon();
      return;
    }
    for (int taken = 1; !error; ++taken) {
      std::error_code ignored;
      socket.set_option(tcp::no_delay(true), ignored);
      accepted_(std::exchange(socket, Socket(io_.get_executor())));
      if (taken == kAtOnce) {
        break;
      }
      acceptor_.accept(socket, error);
    }
    accept();
  });
}

void Listener::accept_soon() {
  again_.expires_after(kAgain);
  again_.async_wait([this, alive = std::weak_ptr<int>(alive_)](std::error_code stopped) {
    if (!stopped && !alive.expired()) {
      accept();
    }
  });
}

Remote remote_of(const Listener::Socket& socket) {
  std::error_code gone;
  const auto theirs = plain_address(socket.remote_endpoint(gone).address());
  const auto ours = plain_address(socket.local_endpoint(gone).address());
  return {.address = theirs, .on_this_machine = theirs.is_loopback() || theirs == ours};
}

}  // namespace brigade::api
