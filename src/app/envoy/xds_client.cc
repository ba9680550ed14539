#include "app/envoy/xds_client.h"

#include <algorithm>
#include <array>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spdlog/spdlog.h>

#include "host/entropy.h"
#include "net/address.h"
#include "secure/secret_file.h"
#include "secure/server_certificate.h"

namespace brigade::app {
namespace {

constexpr std::chrono::seconds kConnectWithin(10);
// Servers send again at once what is refused.
constexpr std::chrono::seconds kRefuseAfter(1);

// A server whose machine is gone says nothing: the kernel finds out within a minute.
void watch_connection(int socket) {
  const auto set = [socket](int level, int option, int value) {
    setsockopt(socket, level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 30);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
}

secure::TlsSession::Result result_of(std::error_code error) {
  using Result = secure::TlsSession::Result;
  return !error                              ? Result::kDone
         : error == asio::error::would_block ? Result::kWaitsToRead
                                             : Result::kClosed;
}

}  // namespace

base::Result<std::optional<secure::ServerTrust>> xds_trust(const XdsOptions& options) {
  if (!options.tls) {
    return std::optional<secure::ServerTrust>();
  }
  auto trust = secure::ServerTrust::of(options.authority);
  if (!trust) {
    return trust.error();
  }
  if (!options.certificate.empty()) {
    const auto chain = secure::read_secret_file(options.certificate, options.certificate);
    const auto key = secure::read_secret_file(options.key, options.key);
    if (!chain || !key) {
      return chain ? key.error() : chain.error();
    }
    const auto shown = secure::show_certificate(trust->context(),
                                                {.text = chain->text, .name = options.certificate},
                                                {.text = key->text, .name = options.key});
    if (!shown) {
      return shown.error();
    }
  }
  return std::optional(std::move(trust).value());
}

XdsClient::XdsClient(asio::io_context& io, XdsOptions options, RulesLoader& loader)
    : io_(io),
      options_(std::move(options)),
      loader_(loader),
      timer_(io),
      rng_(host::draw_seed()),
      delay_(options_.retry_min),
      socket_(io) {
  connect();
}

XdsClient::~XdsClient() {
  close();
}

void XdsClient::after(std::chrono::nanoseconds delay, std::function<void()> action) {
  timer_.expires_after(delay);
  timer_.async_wait(
      [turn = std::weak_ptr<int>(turn_), action = std::move(action)](std::error_code stopped) {
        if (!stopped && !turn.expired()) {
          action();
        }
      });
}

// ---- the connection ----

void XdsClient::connect() {
  turn_ = std::make_shared<int>(0);
  auto trust = xds_trust(options_);  // the files anew: certificates are renewed
  if (!trust) {
    lost(trust.error().message);
    return;
  }
  trust_ = std::move(trust).value();
  connector_ = std::make_shared<net::Connector>(io_);
  connector_->begin(options_.server, kConnectWithin,
                    [this](base::Result<asio::ip::tcp::socket> socket) {
                      if (socket) {
                        connected(std::move(socket).value());
                      } else {
                        lost(socket.error().message);
                      }
                    });
}

void XdsClient::connected(asio::ip::tcp::socket socket) {
  socket_ = std::move(socket);
  std::error_code ignored;
  socket_.non_blocking(true, ignored);
  watch_connection(socket_.native_handle());
  if (trust_) {
    const std::string host =
        options_.name.empty() ? net::parse_host_port(options_.server)->host : options_.name;
    tls_ = std::make_unique<secure::TlsSession>(socket_.native_handle(), *trust_, host, true);
    shaking_hands_ = true;
    after(kConnectWithin, [this] { lost("no answer to a TLS handshake in time"); });
  }
  stream_ = std::make_unique<envoy::GrpcStream>(
      envoy::GrpcStream::Target{.scheme = trust_ ? "https" : "http",
                                .authority = options_.server,
                                .method = envoy::kDiscoveryMethod},
      [this](std::string_view message) { received(message); });
  stream_->send(loader_.subscribe());
  talk();
}

void XdsClient::talk() {
  if (shaking_hands_ && !shake_hands()) {
    return;
  }
  std::array<char, 16384> room{};
  while (true) {
    stream_->take_output(out_);
    const bool writes = !out_.empty();
    const Progress progress = writes ? write(out_) : read(room);
    if (progress.result == Result::kWaitsToRead || progress.result == Result::kWaitsToWrite) {
      await(progress.result);
      return;
    }
    if (progress.result != Result::kDone) {
      lost(heard_ ? "it closed the connection"
           : tls_ ? "it closed the connection (does it accept the certificate that it is shown?)"
                  : "it closed the connection (does it speak TLS?)");
      return;
    }
    if (writes) {
      out_.erase(0, progress.bytes);
      continue;
    }
    heard_ = true;
    if (!stream_->receive({room.data(), progress.bytes})) {
      lost(stream_->problem());
      return;
    }
  }
}

// False: it waits, or the connection is lost.
bool XdsClient::shake_hands() {
  const Result result = tls_->handshake();
  if (result == Result::kWaitsToRead || result == Result::kWaitsToWrite) {
    await(result);
    return false;
  }
  if (result != Result::kDone) {
    lost(tls_->distrust().empty() ? "it does not speak TLS"
                                  : "its certificate " + tls_->distrust());
    return false;
  }
  shaking_hands_ = false;
  timer_.cancel();
  return true;
}

void XdsClient::await(Result what) {
  std::error_code ignored;
  socket_.cancel(ignored);  // one wait at a time
  socket_.async_wait(
      what == Result::kWaitsToRead ? asio::socket_base::wait_read : asio::socket_base::wait_write,
      [this, turn = std::weak_ptr<int>(turn_)](std::error_code error) {
        if (!turn.expired() && error != asio::error::operation_aborted) {
          talk();
        }
      });
}

XdsClient::Progress XdsClient::read(std::span<char> room) {
  if (tls_) {
    return tls_->read(room);
  }
  std::error_code error;
  const std::size_t size = socket_.read_some(asio::buffer(room.data(), room.size()), error);
  return {.result = result_of(error), .bytes = size};
}

XdsClient::Progress XdsClient::write(std::string_view bytes) {
  if (tls_) {
    return tls_->write(bytes);
  }
  std::error_code error;
  const std::size_t size = socket_.write_some(asio::buffer(bytes), error);
  const Result result = result_of(error);
  return {.result = result == Result::kWaitsToRead ? Result::kWaitsToWrite : result, .bytes = size};
}

// ---- what it is for ----

void XdsClient::received(std::string_view message) {
  delay_ = options_.retry_min;
  complaint_.clear();
  timer_.cancel();
  loader_.take_response(std::string(message), [this, turn = std::weak_ptr<int>(turn_)](
                                                  envoy::RulesSubscription::Answer answer) {
    if (!turn.expired()) {
      reply(std::move(answer));
    }
  });
}

void XdsClient::reply(envoy::RulesSubscription::Answer answer) {
  const auto delay = answer.refuses ? kRefuseAfter : std::chrono::seconds(0);
  after(delay, [this, request = std::move(answer.request)] {
    stream_->send(request);
    talk();
  });
}

void XdsClient::lost(const std::string& why) {
  const std::string problem = why;  // it may be the stream's
  close();
  if (problem != complaint_) {
    complaint_ = problem;
    spdlog::warn("--envoy-xds {}: {}; it is tried again, and the rules that hold stay",
                 options_.server, problem);
  }
  turn_ = std::make_shared<int>(0);
  after(rng_.between(delay_ / 2, delay_), [this] { connect(); });
  delay_ = std::min(2 * delay_, options_.retry_max);
}

void XdsClient::close() {
  turn_.reset();
  timer_.cancel();
  if (connector_) {
    connector_->cancel();
    connector_.reset();
  }
  stream_.reset();
  tls_.reset();
  shaking_hands_ = false;
  heard_ = false;
  out_.clear();
  std::error_code ignored;
  socket_.close(ignored);
}

}  // namespace brigade::app
