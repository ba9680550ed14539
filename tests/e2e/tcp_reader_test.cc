// TcpReader skips the read that would find nothing. It must not miss what does arrive.
#include "transport/tcp_reader.h"

#include <array>
#include <optional>
#include <string>

#include <asio/executor_work_guard.hpp>
#include <asio/write.hpp>
#include <doctest/doctest.h>
#include <poll.h>

#include "tests/e2e/io_loop.h"

namespace brigade::tcp_reader_test {
namespace {

// Two ends of a connection, past the reads that TcpReader leaves as they are.
struct BusyConnection {
  BusyConnection() {
    asio::ip::tcp::acceptor acceptor(io, {asio::ip::make_address("127.0.0.1"), 0});
    client.connect(acceptor.local_endpoint());
    client.set_option(asio::ip::tcp::no_delay(true));
    acceptor.accept(server);
    for (int i = 0; i <= transport::TcpReader::kPlainReads; ++i) {
      send("x");
      REQUIRE(read() == "x");
    }
  }

  void send(const std::string& bytes) { asio::write(client, asio::buffer(bytes)); }
  // Blocks until the server's kernel has `event`, without running the loop.
  void await(short event) {
    pollfd polled{.fd = server.native_handle(), .events = event, .revents = 0};
    REQUIRE(poll(&polled, 1, 60'000) == 1);
  }
  void begin_read() {
    result.reset();
    room.fill('\0');
    reader.read(server, room, [this](asio::error_code failure, std::size_t size) {
      error = failure;
      result = std::string(room.data(), size);
    });
  }
  std::string end_read() {
    REQUIRE(run_until(io, [this] { return result.has_value(); }));
    return *result;
  }
  std::string read() {
    begin_read();
    return end_read();
  }

  asio::io_context io;
  asio::ip::tcp::socket client{io};
  asio::ip::tcp::socket server{io};
  transport::TcpReader reader;
  std::array<char, 4> room{};
  std::optional<std::string> result;
  asio::error_code error;
};

}  // namespace

TEST_SUITE("e2e/tcp reader") {
  TEST_CASE_FIXTURE(BusyConnection, "a drained socket is not read before epoll reports it") {
    io.restart();
    io.poll();  // takes what epoll still has to say about earlier bytes
    begin_read();
    send("a");
    REQUIRE(end_read() == "a");
    send("b");
    await(POLLIN);
    begin_read();
    CHECK(room[0] == '\0');  // Asio's own read would have called recv() by now
    CHECK(end_read() == "b");
  }

  TEST_CASE_FIXTURE(BusyConnection, "bytes that did not fit are read without new ones arriving") {
    send("12345678");
    CHECK(read() == "1234");
    CHECK(read() == "5678");
  }

  TEST_CASE_FIXTURE(BusyConnection, "bytes that arrive between two reads are read") {
    const auto keeps_polling = asio::make_work_guard(io);
    send("a");
    await(POLLIN);
    io.restart();
    io.poll();
    CHECK(read() == "a");
  }

  TEST_CASE_FIXTURE(BusyConnection, "an end that arrives with the last bytes is reported") {
    begin_read();
    send("a");
    client.close();
    await(POLLRDHUP);
    CHECK(end_read() == "a");
    CHECK(read().empty());
    CHECK(error == asio::error::eof);
  }

  TEST_CASE_FIXTURE(BusyConnection, "a reset is reported") {
    begin_read();
    client.set_option(asio::socket_base::linger(true, 0));
    client.close();
    CHECK(end_read().empty());
    CHECK(error == asio::error::connection_reset);
  }

  TEST_CASE_FIXTURE(BusyConnection, "closing the socket ends a read") {
    begin_read();
    server.close();
    CHECK(end_read().empty());
    CHECK(error == asio::error::operation_aborted);
  }
}

}  // namespace brigade::tcp_reader_test
