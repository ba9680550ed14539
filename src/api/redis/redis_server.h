// The Redis port: a listener and its connections on the loop's thread.
//
// What is read in one pass of the loop is answered at its end: clients wake once, and find all of
// it. Limits: RedisLimits; connections beyond them take the place of idle ones
// (connection_limiter.h), or are told and closed. Many clients send a whole pipeline before they
// read an answer, so their answers are kept as far as the port's memory allows. Beyond that, a
// client that does not read is not read from either.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "api/decision_service.h"
#include "api/socket/client_tls.h"
#include "api/socket/connection_limiter.h"
#include "api/socket/intake.h"
#include "api/socket/listener.h"
#include "api/socket/memory_budget.h"

namespace brigade::api {

struct RedisLimits {
  ConnectionLimits connections;
  std::size_t unread_output = std::size_t{256} << 10U;  // more only from spare memory
  std::size_t held = std::size_t{64} << 20U;  // by all connections together (memory_budget.h)
  // A client that neither ends its command nor takes its answers for so long is let go. One whose
  // answers fill the spare memory gets a sixth of that time.
  std::chrono::steady_clock::duration patience = std::chrono::seconds(30);
  ClientTls* tls = nullptr;  // null: in the clear only; outlives the server
  Intake* intake = nullptr;  // null: no request waits; outlives the server
};

class RedisServer {
 public:
  RedisServer(asio::io_context& io, asio::ip::tcp::acceptor acceptor, DecisionService& service,
              RedisLimits limits = {});
  ~RedisServer();
  RedisServer(const RedisServer&) = delete;
  RedisServer& operator=(const RedisServer&) = delete;

  // Writes out what decisions appended since the last call; once per turn of the loop.
  void flush();
  [[nodiscard]] std::size_t connections() const { return connections_.size(); }
  // The users were replaced: ends connections whose token is worth nothing now.
  void renew_callers();
  // No further connections; those that exist go on until their clients leave.
  void stop_accepting() { listener_.stop(); }

 private:
  class Connection;
  void accepted(Listener::Socket socket);
  void watch();
  void answer_soon(std::shared_ptr<Connection> connection);
  void answer();

  asio::io_context& io_;
  asio::steady_timer watch_;
  DecisionService& service_;
  RedisLimits limits_;
  std::shared_ptr<MemoryBudget> budget_;
  std::string info_;
  std::int64_t next_id_ = 1;  // of a connection
  ConnectionLimiter limiter_;
  std::set<std::shared_ptr<Connection>> connections_;
  std::vector<std::shared_ptr<Connection>> answered_;  // since the last flush(); each once
  std::vector<std::shared_ptr<Connection>> due_;       // to be answered in this pass of the loop
  std::vector<std::shared_ptr<Connection>> answering_;
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
  Listener listener_;
};

}  // namespace brigade::api
