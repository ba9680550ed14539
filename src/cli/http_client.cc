#include "cli/http_client.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <span>
#include <system_error>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/connect.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/write.hpp>

#include "base/value_text.h"
#include "secure/tls_session.h"

namespace brigade::cli {
namespace {

using asio::ip::tcp;
using base::Error;
using SteadyClock = std::chrono::steady_clock;

constexpr const char* kOtherNode = "say which node with --node HOST:PORT or BRIGADE_NODE";

std::string in_seconds(base::Duration duration) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(duration).count()) + " s";
}

// One connection and what runs on it, step by step.
class Exchange {
 public:
  Exchange(net::HostPort address, bool to_node)
      : address_(std::move(address)), to_node_(to_node), socket_(io_) {}

  base::Status connect(base::Duration patience) {
    deadline_ = SteadyClock::now() + patience;
    std::error_code error;
    std::vector<tcp::endpoint> endpoints;
    const auto numeric = asio::ip::make_address(address_.host, error);
    if (!error) {
      endpoints.emplace_back(numeric, address_.port);
    } else {
      // The system's resolver has time limits of its own.
      tcp::resolver resolver(io_);
      for (const auto& entry :
           resolver.resolve(address_.host, std::to_string(address_.port), error)) {
        endpoints.push_back(entry.endpoint());
      }
      if (error) {
        return failure(error.message(), "cannot find the node's host " + address_.host + ": " +
                                            error.message() + "; " + kOtherNode);
      }
    }
    error = run([&](auto done) { asio::async_connect(socket_, endpoints, done); });
    if (error) {
      const std::string why = error == asio::error::timed_out
                                  ? "no connection within " + in_seconds(patience)
                                  : error.message();
      return failure(why, "cannot reach a node at " + address_.text() + ": " + why +
                              ". Is `brigade node` running there? If not, " + kOtherNode);
    }
    return base::ok();
  }

  // From now on the proxy that was connected to passes everything on to `server`.
  base::Status tunnel(const net::HostPort& server, const std::string& request,
                      base::Duration patience) {
    const auto reply = ask(request, patience, /*head_only=*/true);
    if (!reply) {
      return reply.error();
    }
    if (reply->status / 100 != 2) {
      return Error{address_.text() + " answered " + std::to_string(reply->status) + " to CONNECT " +
                   server.text()};
    }
    address_ = server;
    return base::ok();
  }

  // From now on all is said under TLS. Requires: connect() succeeded.
  base::Status seal(const secure::ServerTrust& trust) {
    std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to a connection that may be closed
    std::error_code error;
    socket_.non_blocking(true, error);
    tls_.emplace(socket_.native_handle(), trust, address_.host);
    auto result = tls_->handshake();
    while (!error && waits(result)) {
      error = await(result);
      result = error ? result : tls_->handshake();
    }
    if (!tls_->distrust().empty()) {
      const char* const of_receiver = tls_->distrust().starts_with("is signed by")
                                          ? ": name the file with what to trust by --post-ca"
                                          : "";
      return Error{"the certificate of " + address_.text() + " " + tls_->distrust() +
                   (to_node_ ? tls_->advice() : of_receiver)};
    }
    if (error || result != Result::kDone) {
      return failure("it does not speak TLS",
                     "what listens at " + address_.text() +
                         " does not speak TLS: leave --tls out and unset BRIGADE_TLS_CA, or start "
                         "the node with --tls-cert or "
                         "--tls auto");
    }
    return base::ok();
  }

  base::Result<HttpReply> ask(const std::string& request, base::Duration patience,
                              bool head_only = false) {
    deadline_ = SteadyClock::now() + patience;
    // A server may answer and close before it has read everything: its answer counts, not that the
    // rest could not be sent.
    const auto unsent = write(request);
    if (unsent == asio::error::timed_out) {
      return late(patience);
    }
    HttpReplyReader reader(head_only);
    auto state = HttpReplyReader::State::kMore;
    bool silent = true;
    std::array<char, 16384> bytes{};
    while (state == HttpReplyReader::State::kMore) {
      std::size_t size = 0;
      const auto error = read(bytes, size);
      if (error == asio::error::timed_out) {
        return late(patience);
      }
      silent = silent && size == 0;
      state = error ? reader.ended() : reader.feed({bytes.data(), size});
    }
    if (state == HttpReplyReader::State::kDone) {
      return reader.reply();
    }
    if (!to_node_) {
      return failure("it sent no whole HTTP answer", {});
    }
    if (reader.spoke_http()) {
      return Error{"the node at " + address_.text() + " ended the connection before its answer"};
    }
    if (silent) {
      return Error{"the connection to " + address_.text() +
                   " ended without an answer: did the node stop? Client commands talk to its "
                   "--http address (port 7422 by default), not to --peer; " +
                   kOtherNode};
    }
    return Error{"what listens at " + address_.text() +
                 " does not speak HTTP; client commands talk to a node's --http address (port "
                 "7422 by default); " +
                 kOtherNode};
  }

 private:
  using Result = secure::TlsSession::Result;

  static bool waits(Result result) {
    return result == Result::kWaitsToRead || result == Result::kWaitsToWrite;
  }
  std::error_code await(Result result) {
    const auto what = result == Result::kWaitsToRead ? asio::socket_base::wait_read
                                                     : asio::socket_base::wait_write;
    return run([&](auto done) { socket_.async_wait(what, done); });
  }

  std::error_code write(std::string_view rest) {
    if (!tls_) {
      return run([&](auto done) { asio::async_write(socket_, asio::buffer(rest), done); });
    }
    while (!rest.empty()) {
      const auto progress = tls_->write(rest);
      rest.remove_prefix(progress.bytes);
      const std::error_code error = waits(progress.result) ? await(progress.result)
                                    : progress.result == Result::kDone
                                        ? std::error_code()
                                        : asio::error::connection_reset;
      if (error) {
        return error;
      }
    }
    return {};
  }

  std::error_code read(std::span<char> room, std::size_t& size) {
    if (!tls_) {
      return run([&](auto done) {
        socket_.async_read_some(asio::buffer(room.data(), room.size()),
                                [&size, done](std::error_code error, auto count) {
                                  size = count;
                                  done(error);
                                });
      });
    }
    while (true) {
      const auto progress = tls_->read(room);
      size = progress.bytes;
      if (!waits(progress.result)) {
        return progress.result == Result::kDone ? std::error_code() : asio::error::eof;
      }
      if (const auto error = await(progress.result)) {
        return error;
      }
    }
  }

  [[nodiscard]] Error late(base::Duration patience) const {
    const std::string why = "did not answer within " + in_seconds(patience);
    return failure("it " + why, "the node at " + address_.text() + " " + why);
  }
  [[nodiscard]] Error failure(const std::string& plain, std::string of_node) const {
    return {to_node_ ? std::move(of_node) : address_.text() + ": " + plain};
  }

  // Runs one asynchronous step to its end, or to the deadline: asio::error::timed_out.
  template <class Start>
  std::error_code run(Start start) {
    std::error_code result = asio::error::would_block;
    start([&result](std::error_code error, auto&&...) { result = error; });
    io_.restart();
    io_.run_until(deadline_);
    if (result == asio::error::would_block) {
      std::error_code ignored;
      socket_.close(ignored);
      io_.run();
      return asio::error::timed_out;
    }
    return result;
  }

  net::HostPort address_;
  bool to_node_;
  asio::io_context io_;
  tcp::socket socket_;
  std::optional<secure::TlsSession> tls_;  // none: in the clear
  SteadyClock::time_point deadline_;
};

constexpr const char* kUserAgent = "brigade/" BRIGADE_VERSION;

std::string proxy_header(const HttpProxy& proxy) {
  return proxy.authorization.empty() ? "" : "Proxy-Authorization: " + proxy.authorization + "\r\n";
}

std::string tunnel_request(const net::HostPort& address, const HttpProxy& proxy) {
  return "CONNECT " + address.text() + " HTTP/1.1\r\nHost: " + address.text() +
         "\r\nUser-Agent: " + kUserAgent + "\r\n" + proxy_header(proxy) + "\r\n";
}

std::string request_text(const net::HostPort& address, const ClientRequest& ask) {
  // Some servers know their name only without the usual port.
  std::string host = address.text();
  if (!ask.to_node && address.port == (ask.trust ? 443 : 80)) {
    host.erase(host.rfind(':'));
  }
  const bool proxy_reads_it = ask.proxy && !ask.trust;
  std::string request =
      ask.method + " " + (proxy_reads_it ? "http://" + host : "") + ask.target + " HTTP/1.1\r\n";
  const auto add_usual = [&](const char* name, const std::string& value) {
    if (std::ranges::none_of(ask.headers, [&](const auto& own) {
          return base::ascii_lower(own.first) == base::ascii_lower(name);
        })) {
      request.append(name).append(": ").append(value).append("\r\n");
    }
  };
  add_usual("Host", host);
  add_usual("Connection", "close");
  add_usual("Accept", "application/json");
  add_usual("User-Agent", kUserAgent);
  if (!ask.token.empty()) {
    add_usual("Authorization", "Bearer " + ask.token);
  }
  if (ask.method != "GET") {
    add_usual("Content-Type", ask.content_type);
    add_usual("Content-Length", std::to_string(ask.body.size()));
  }
  for (const auto& [name, value] : ask.headers) {
    request.append(name).append(": ").append(value).append("\r\n");
  }
  return request + (proxy_reads_it ? proxy_header(*ask.proxy) : "") + "\r\n" + ask.body;
}

}  // namespace

base::Result<HttpReply> http_request(const net::HostPort& address, const ClientRequest& ask,
                                     const HttpPatience& patience) {
  Exchange exchange(ask.proxy ? ask.proxy->address : address, ask.to_node);
  base::Status status = exchange.connect(patience.connecting);
  if (status && ask.proxy && ask.trust) {
    status = exchange.tunnel(address, tunnel_request(address, *ask.proxy), patience.answering);
  }
  if (!status) {
    return Error{(ask.proxy ? "the proxy " : "") + status.error().message};
  }
  if (status = ask.trust ? exchange.seal(*ask.trust) : base::ok(); !status) {
    return status.error();
  }
  return exchange.ask(request_text(address, ask), patience.answering);
}

}  // namespace brigade::cli
