// One attempt to reach an address: resolves the name (resolver.h), then tries what it stands for in
// turn, each for kTryFor, until one answers, all refuse or the time is up. Single-threaded. `done`
// is called at most once, never from within begin(), never after cancel().
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "base/result.h"
#include "base/time.h"
#include "net/address.h"
#include "net/resolver.h"

namespace brigade::net {

class Connector : public std::enable_shared_from_this<Connector> {
 public:
  using Done = std::function<void(base::Result<asio::ip::tcp::socket>)>;

  // The kernel repeats a lost SYN after 1, 3 and 7 s, which may be long after the network is back:
  // a new connection sends its own at once. Longer than any round trip that a cluster works with.
  static constexpr base::Duration kTryFor = base::milliseconds(500);

  explicit Connector(asio::io_context& io);

  // `address`: "host:port". Gives up after `patience`.
  void begin(const std::string& address, base::Duration patience, Done done);
  void cancel();

 private:
  void connect();
  void end(base::Result<asio::ip::tcp::socket> result);
  void fail(const std::string& reason);

  Resolver& resolver_;
  asio::ip::tcp::socket socket_;
  asio::steady_timer timer_;
  asio::steady_timer next_try_;
  std::string address_;
  HostPort target_;
  Resolver::Answer resolved_;  // has addresses from the first try on
  std::size_t tries_ = 0;
  std::size_t errors_ = 0;
  Done done_;
};

}  // namespace brigade::net
