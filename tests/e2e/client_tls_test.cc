// Clients under TLS and in the clear at one port, over real loopback sockets.
#include <array>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <string>

#include <doctest/doctest.h>
#include <unistd.h>

#include "api/http/http_server.h"
#include "api/redis/redis_server.h"
#include "api/socket/client_socket.h"
#include "secure/own_certificate.h"
#include "secure/server_trust.h"
#include "tests/api/scripted_desk.h"
#include "tests/e2e/io_loop.h"

namespace brigade::api::client_tls_test {
namespace {

using asio::ip::tcp;

const std::string kAuthority(32, 'a');

std::shared_ptr<const secure::ServerCertificate> certificate(const std::string& name) {
  const auto own = secure::make_certificate(kAuthority, std::vector{name}, std::time(nullptr));
  return *secure::ServerCertificate::load({.text = own.certificate, .name = "c"},
                                          {.text = own.key, .name = "k"});
}

secure::ServerTrust trust() {
  const auto path = std::filesystem::temp_directory_path() /
                    ("brigade-client-" + std::to_string(::getpid()) + ".pem");
  std::ofstream(path) << secure::authority_certificate(kAuthority);
  const auto read = secure::ServerTrust::of(path);
  std::filesystem::remove(path);
  REQUIRE(read);
  return *read;
}

tcp::acceptor listen(asio::io_context& io) {
  return {io, tcp::endpoint(asio::ip::address_v4::loopback(), 0)};
}

enum class Port { kPlain, kOptional, kRequired };

struct World {
  explicit World(Port port)
      : tls(io, port == Port::kRequired),
        redis_socket(listen(io)),
        http_socket(listen(io)),
        redis_at(redis_socket.local_endpoint()),
        http_at(http_socket.local_endpoint()),
        redis(io, std::move(redis_socket), service, {.tls = port == Port::kPlain ? nullptr : &tls}),
        http(std::move(http_socket), HttpServices{service, service}, [] { return 1; },
             {.tls = port == Port::kPlain ? nullptr : &tls}) {
    std::signal(SIGPIPE, SIG_IGN);
    tls.certificate = certificate("n1");
  }

  asio::io_context io;
  ScriptedService service;
  ClientTls tls;
  tcp::acceptor redis_socket;
  tcp::acceptor http_socket;
  tcp::endpoint redis_at;
  tcp::endpoint http_at;
  RedisServer redis;
  HttpServer http;
};

// Sends, and gathers what comes, under TLS if it means a server.
struct Client {
  Client(World& world, const tcp::endpoint& to, const std::string& server = {})
      : io(world.io), socket(world.io) {
    socket.connect(to);
    socket.non_blocking(true);
    if (!server.empty()) {
      tls.emplace(socket.native_handle(), trust(), server);
      run_until(io, [&] {
        const auto result = tls->handshake();
        failed = failed || result == secure::TlsSession::Result::kFailed;
        return failed || result == secure::TlsSession::Result::kDone;
      });
    }
  }

  std::size_t send(std::string_view bytes) {
    std::error_code full;
    return tls ? tls->write(bytes).bytes : socket.write_some(asio::buffer(bytes), full);
  }
  bool gets(std::string_view text) {
    return run_until(io, [&] {
      read();
      return received.find(text) != std::string::npos;
    });
  }
  bool ends() {
    return run_until(io, [&] {
      read();
      return ended;
    });
  }
  void read() {
    std::array<char, 4096> room{};
    std::error_code error;
    while (true) {
      std::size_t size = 0;
      if (tls) {
        const auto progress = tls->read(room);
        size = progress.bytes;
        ended = progress.result == secure::TlsSession::Result::kClosed;
      } else {
        size = socket.read_some(asio::buffer(room), error);
        ended = error == asio::error::eof;
      }
      if (size == 0) {
        return;
      }
      received.append(room.data(), size);
    }
  }

  asio::io_context& io;
  tcp::socket socket;
  std::optional<secure::TlsSession> tls;
  std::string received;
  bool failed = false;
  bool ended = false;
};

}  // namespace

TEST_CASE("both protocols are spoken under TLS, and who speaks in the clear is told so") {
  World world(Port::kRequired);
  Client redis(world, world.redis_at, "n1");
  redis.send("PING\r\nPING\r\n");
  CHECK(redis.gets("+PONG\r\n+PONG\r\n"));
  Client http(world, world.http_at, "n1");
  http.send("GET /healthz HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n");
  CHECK(http.gets("ok\n"));
  CHECK(http.ends());

  Client plain(world, world.redis_at);
  plain.send("PING\r\n");
  CHECK(plain.gets("-ERR this port speaks TLS: rediss://, or redis-cli --tls\r\n"));
  CHECK(plain.ends());
  Client page(world, world.http_at);
  page.send("GET /healthz HTTP/1.1\r\nHost: n1\r\n\r\n");
  CHECK(page.gets("HTTP/1.1 400 "));
  CHECK(page.gets("this port speaks https"));
  CHECK(page.ends());
  REQUIRE(world.service.refused.size() == 2);
  CHECK(world.service.refused[0] ==
        "127.0.0.1: it speaks in the clear, and this node asks for TLS");
}

TEST_CASE("while clients move, one port serves both") {
  World world(Port::kOptional);
  Client sealed(world, world.redis_at, "n1");
  Client plain(world, world.redis_at);
  for (Client* client : {&sealed, &plain}) {
    client->send("PING\r\n");
    CHECK(client->gets("+PONG\r\n"));
  }
}

TEST_CASE("a client under TLS is refused at once where nobody speaks it") {
  World world(Port::kPlain);
  Client client(world, world.redis_at, "n1");
  CHECK(client.failed);
  CHECK(client.tls->distrust().empty());
  REQUIRE(world.service.refused.size() == 1);
  CHECK(world.service.refused[0].starts_with("127.0.0.1: it speaks TLS, which this node does not"));
}

TEST_CASE("a new certificate is for new connections; those that exist go on") {
  World world(Port::kRequired);
  Client first(world, world.redis_at, "n1");
  world.tls.certificate = certificate("n2");
  Client late(world, world.redis_at, "n1");
  CHECK(late.failed);
  CHECK_FALSE(late.tls->distrust().empty());
  Client second(world, world.redis_at, "n2");
  for (Client* client : {&first, &second}) {
    client->send("PING\r\n");
    CHECK(client->gets("+PONG\r\n"));
  }
}

TEST_CASE("answers that the socket does not take at once arrive whole, and in order") {
  World world(Port::kRequired);
  Client client(world, world.redis_at, "n1");
  std::string asked;
  std::string answers;
  for (int i = 0; i < 40'000; ++i) {
    const std::string text = std::to_string(i) + std::string(100, '.');
    asked += "ECHO " + text + "\r\n";
    answers += "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  }
  // Nothing is read meanwhile: the server has to wait.
  std::string_view rest = asked;
  for (int i = 0; i < 300 && !rest.empty(); ++i) {
    rest.remove_prefix(client.send(rest));
    run_for(world.io, std::chrono::milliseconds(1));
  }
  run_until(world.io, [&] {
    rest.remove_prefix(rest.empty() ? 0 : client.send(rest));
    client.read();
    return client.received.size() >= answers.size();
  });
  CHECK(client.received == answers);
}

TEST_CASE("clients that stop in the middle of a handshake hold nobody up") {
  World world(Port::kRequired);
  std::vector<std::unique_ptr<Client>> silent;
  for (int i = 0; i < 50; ++i) {
    silent.push_back(std::make_unique<Client>(world, world.redis_at));
    silent.back()->send("\x16\x03\x01");
  }
  Client client(world, world.redis_at, "n1");
  client.send("PING\r\n");
  CHECK(client.gets("+PONG\r\n"));
}

}  // namespace brigade::api::client_tls_test
