#include "api/redis/redis_server.h"

#include <array>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include <asio/buffer.hpp>
#include <asio/post.hpp>

#include "api/redis/redis_session.h"
#include "api/socket/client_socket.h"

namespace brigade::api {
namespace {

using Socket = Listener::Socket;
using Place = IntakeQueue::Place;

// Answers that gather during a write are set aside in pieces of at least this size.
constexpr std::size_t kPieceBytes = std::size_t{64} << 10U;

}  // namespace

class RedisServer::Connection final : public ClientConnection,
                                      public Intake::Member,
                                      public std::enable_shared_from_this<Connection> {
 public:
  Connection(RedisServer& server, Socket socket)
      : server_(server),
        alive_(server.alive_),
        socket_(std::move(socket), Protocol::kRedis, server.service_, server.limits_.tls),
        session_(server.service_, server.info_, server.next_id_++),
        part_(server.budget_) {
    session_.on_answer([this] { flush_soon(); });
    session_.on_stay([this](std::uint64_t token, base::Duration stay) { time_stay(token, stay); });
  }

  void read() {
    if (reading_ || is_queued() || session_.closing() ||
        session_.backlog() > RedisSession::kFrameMax ||
        session_.unsent() > server_.limits_.unread_output || is_full()) {
      return;
    }
    reading_ = true;
    socket_.read(buffer_, [self = shared_from_this()](std::error_code error, std::size_t size) {
      if (self->alive_.expired() || !self->socket_.is_open()) {
        return;
      }
      if (error && self->session_.paused()) {
        self->gone_ = true;
        self->reading_ = false;  // the next read fails too
        return;
      }
      if (error) {
        self->close();
        return;
      }
      self->read_ = size;
      self->has_more_ = size == kReadBytes;
      if (!self->socket_.is_sealed()) {
        self->run();
      }
      self->server_.answer_soon(self);
    });
  }

  // The commands that were read, if they did not run yet: in the clear they run at once, while the
  // processor's cache holds them.
  void run() {
    if (!read_ || !socket_.is_open() || is_queued()) {
      return;
    }
    intake_ == nullptr || intake_->lets_in() ? feed() : queue();
  }

  // Settlements wait behind the rest of their pipeline. If all pipelines went on by turns, the
  // slots of all would stay open until the end.
  void resume() override {
    server_.answer_soon(shared_from_this());
    if (place_ == Place::kBack && keeps_turn()) {
      turn_ends_ = run_bytes() + queued_bytes_;
    }
    feed(place_ == Place::kSettlements);
  }
  [[nodiscard]] bool has_left() override { return socket_.has_ended(); }
  [[nodiscard]] IntakeQueue::TimePoint answered_at() const override { return socket_.written_at(); }

  void queue() {
    constexpr std::size_t kCommandBytes = 200;
    constexpr std::size_t kTurnMax = std::size_t{128} << 10U;
    if (run_bytes() < turn_ends_) {
      place_ = Place::kFront;
    } else {
      const std::size_t bytes =
          read_.value_or(0) + session_.backlog() + (has_more_ ? socket_.unread() : 0);
      queued_bytes_ = std::min(kTurnMax, bytes);
      backlog_ = bytes / kCommandBytes + session_.awaited() / 4;
      place_ = keeps_turn() && session_.is_at_settlement({buffer_.data(), read_.value_or(0)})
                   ? Place::kSettlements
                   : Place::kBack;
    }
    intake_->wait(*this, backlog_, place_);
  }

  void feed(bool only_settles = false) {
    reading_ = reading_ && !read_;
    const std::size_t size = std::exchange(read_, std::nullopt).value_or(0);
    fed_ += size;
    const TurningAway turning_away(server_.service_, gone_);
    session_.feed({buffer_.data(), size}, only_settles);
    report();
    if (part_.hold(held())) {
      queue_if_paused();
    } else {
      close();
    }
  }

  void queue_if_paused() {
    if (session_.paused() && !is_queued()) {
      queue();
    }
  }

  // Parked decisions append to the output between reads.
  void flush_soon() {
    if (!std::exchange(is_answered_, true)) {
      server_.answered_.push_back(shared_from_this());
    }
  }

  void flush() {
    is_answered_ = false;
    if (!socket_.is_open()) {
      return;
    }
    // A decision lets the commands behind it run: their answers count like those to a read.
    if (!part_.hold(held())) {
      close();
      return;
    }
    queue_if_paused();
    write();
    read();
  }

  void seal() {
    if (!writing_ && socket_.is_open()) {
      socket_.seal(session_.output());
    }
  }

  // At once as far as the kernel takes it. One write at a time waits for the rest; what gathers
  // meanwhile goes out after it.
  void write() {
    if (!socket_.is_open()) {
      return;
    }
    if (session_.holds_replies()) [[unlikely]] {
      tick_soon();
    }
    std::string& output = session_.output();
    if (writing_) {
      if (output.size() >= kPieceBytes) {
        piece_bytes_ += pieces_.emplace_back(output).size();
        output.clear();
      }
      return;
    }
    if (!output.empty()) {
      std::error_code error;
      const std::size_t sent = socket_.write_some(output, error);
      const bool failed = error && error != asio::error::would_block;
      if (failed && !has_input()) {
        close();
        return;
      }
      gone_ = gone_ || failed;
      if (!failed && sent < output.size()) {
        sending_.clear();
        std::swap(sending_, output);
        write_later(sent);
        return;
      }
      ++written_;
      output.clear();
      if (output.capacity() > 2 * RedisSession::kArgMax) {
        std::string().swap(output);
      }
    }
    if (session_.closing()) {
      close();
    }
  }

  // Lets a client go that kept its connection busy without any progress since the time before.
  void look(std::chrono::steady_clock::time_point now) {
    const bool stuck = writing_ || socket_.is_shaking_hands() ||
                       (session_.backlog() > 0 && !session_.waiting() && !is_queued());
    if (progress() != progress_) {
      progressed_at_ = now;
    }
    if (!stuck || progress() != progress_) {
      progress_ = progress();
      stuck_since_ = now;
    } else if (now - stuck_since_ >= server_.limits_.patience / (is_full() ? 6 : 1)) {
      if (writing_) {
        server_.service_.refused_client(Protocol::kRedis, socket_.remote().address.to_string(),
                                        "it does not read its replies, though their commands have "
                                        "run: send shorter pipelines, or read while sending");
      }
      close();
    } else if (!pieces_.empty()) {
      read();  // others may have freed memory
    }
  }

  void renew() {
    if (!session_.renew()) {
      close();
    }
  }

  // The server goes; what the loop still holds of this connection must not touch the gateway.
  void end() {
    if (is_queued()) {
      intake_->remove(*this);
    }
    session_.end();
    socket_.close();
  }

  // As exact as looks are frequent; too late rather than too early.
  [[nodiscard]] std::optional<TimePoint> last_request(TimePoint now) const override {
    if (progress() == 0 && !is_queued()) {
      return std::nullopt;
    }
    const bool busy = writing_ || is_queued() || session_.waiting() || session_.has_tags();
    return busy || progress() != progress_ ? now : progressed_at_;
  }

  void close() override {
    end();
    server_.limiter_.remove(*this);
    server_.connections_.erase(shared_from_this());
  }

 private:
  void time_stay(std::uint64_t token, base::Duration stay) {
    stay_.expires_after(stay);
    stay_.async_wait([weak = weak_from_this(), token](std::error_code stopped) {
      if (const auto self = weak.lock(); self && !stopped && !self->alive_.expired()) {
        self->session_.end_stay(token);
        self->server_.flush();
      }
    });
  }

  void tick_soon() {
    if (std::exchange(is_ticking_, true)) {
      return;
    }
    tick_.expires_after(ReplyOrder::kTick);
    tick_.async_wait([weak = weak_from_this()](std::error_code stopped) {
      if (const auto self = weak.lock(); self && !stopped && !self->alive_.expired()) {
        self->is_ticking_ = false;
        self->session_.tick();
        self->write();
      }
    });
  }

  // What the node's operator should know of.
  void report() {
    const char* why = nullptr;
    if (session_.met_http()) {
      why =
          "it speaks HTTP here: a web page that somebody has open, or a client that means the "
          "port of --http";
    } else if (session_.take_failed_login()) {
      why = "it sent an unknown access token";
    } else if (session_.take_met_unknown()) {
      why =
          "it sends commands that Brigade does not have: caches and limiters that keep counters in "
          "Redis do not work with Brigade, and some of them then limit nothing";
    }
    if (why != nullptr) {
      server_.service_.refused_client(Protocol::kRedis, socket_.remote().address.to_string(), why);
    }
  }
  // Grows with every command that is run and every write that is finished.
  [[nodiscard]] std::size_t progress() const { return run_bytes() + written_; }
  [[nodiscard]] std::size_t run_bytes() const { return fed_ - session_.backlog(); }
  [[nodiscard]] bool keeps_turn() const {
    return session_.expects_settlements() && IntakeQueue::is_pipeline(backlog_);
  }
  // The client may have sent commands that did not run yet. Some may be charges or settlements.
  [[nodiscard]] bool has_input() const {
    return reading_ || is_queued() || has_more_ || socket_.unread() > 0;
  }
  [[nodiscard]] std::size_t held() const {
    return session_.held() + sending_.capacity() + piece_bytes_;
  }
  [[nodiscard]] bool is_full() const {
    return piece_bytes_ > server_.limits_.unread_output && !part_.may_grow();
  }

  void write_later(std::size_t sent) {
    writing_ = true;
    socket_.write(std::string_view(sending_).substr(sent),
                  [self = shared_from_this()](std::error_code error, std::size_t) {
                    self->writing_ = false;
                    if (self->alive_.expired()) {
                      return;
                    }
                    if (error && !self->has_input()) {
                      self->close();
                      return;
                    }
                    self->gone_ = self->gone_ || error;
                    ++self->written_;
                    self->write_next();
                    self->read();
                  });
  }

  void write_next() {
    if (!pieces_.empty() && socket_.is_open()) {
      sending_ = std::move(pieces_.front());
      pieces_.pop_front();
      piece_bytes_ -= sending_.size();
      write_later(0);
    } else if (sending_.capacity() > 2 * RedisSession::kArgMax) {
      std::string().swap(sending_);
    }
    write();
    (void)part_.hold(held());  // it has become less
  }

  RedisServer& server_;
  Intake* intake_ = server_.limits_.intake;
  std::weak_ptr<int> alive_;
  ClientSocket socket_;
  RedisSession session_;
  asio::steady_timer stay_{server_.io_};
  asio::steady_timer tick_{server_.io_};
  MemoryBudget::Part part_;
  std::array<char, kReadBytes> buffer_{};
  std::string sending_;
  std::list<std::string> pieces_;  // sent after that, and before the session's output
  std::size_t piece_bytes_ = 0;
  std::optional<std::size_t> read_;  // bytes in buffer_ that run() takes
  std::size_t fed_ = 0;              // bytes
  std::size_t written_ = 0;          // writes that were finished
  std::size_t progress_ = 0;         // when it was looked at last
  std::size_t turn_ends_ = 0;        // at so many run_bytes()
  std::size_t backlog_ = 0;          // with which it was last queued
  std::size_t queued_bytes_ = 0;     // likewise
  Place place_ = Place::kBack;
  TimePoint progressed_at_;  // at the latest, as seen then
  TimePoint stuck_since_ = std::chrono::steady_clock::now();
  bool reading_ = false;  // until the commands have run
  bool writing_ = false;
  bool gone_ = false;      // the client is, but its settlements and charges have yet to run
  bool has_more_ = false;  // the last read filled the buffer
  bool is_answered_ = false;
  bool is_ticking_ = false;
};

RedisServer::RedisServer(asio::io_context& io, asio::ip::tcp::acceptor acceptor,
                         DecisionService& service, RedisLimits limits)
    : io_(io),
      watch_(io),
      service_(service),
      limits_(limits),
      budget_(std::make_shared<MemoryBudget>(limits.held)),
      limiter_(limits.connections),
      listener_(std::move(acceptor), [this](Socket socket) { accepted(std::move(socket)); }) {
  // Clients look here for a primary that has loaded its data, and whether it is in a Redis Cluster.
  const bool cluster = service.is_redis_cluster();
  info_ = std::string("# Server\r\nredis_version:7.0.0\r\nserver:brigade\r\nredis_mode:") +
          (cluster ? "cluster" : "standalone") +
          "\r\n\r\n# Persistence\r\nloading:0\r\n\r\n"
          "# Replication\r\nrole:master\r\nconnected_slaves:0\r\n\r\n"
          "# Cluster\r\ncluster_enabled:" +
          (cluster ? "1\r\n" : "0\r\n");
  watch();
}

RedisServer::~RedisServer() {
  alive_.reset();
  answered_.clear();
  due_.clear();
  for (const auto& connection : connections_) {
    connection->end();
  }
}

void RedisServer::accepted(Socket socket) {
  const Remote remote = remote_of(socket);
  const auto now = std::chrono::steady_clock::now();
  const auto place = limiter_.make_room(remote.address, remote.on_this_machine, now);
  if (place == ConnectionLimiter::Place::kNone) {
    service_.refused_client(Protocol::kRedis, remote.address.to_string(), kAllBusy);
    constexpr std::string_view kFull = "-ERR max number of clients reached\r\n";
    std::error_code ignored;
    socket.non_blocking(true, ignored);
    socket.write_some(asio::buffer(kFull), ignored);
    return;
  }
  auto connection = std::make_shared<Connection>(*this, std::move(socket));
  connections_.insert(connection);
  limiter_.add(*connection, remote.address, place, now);
  connection->read();
}

void RedisServer::watch() {
  watch_.expires_after(limits_.patience / 16);
  watch_.async_wait([this, alive = std::weak_ptr<int>(alive_)](std::error_code stopped) {
    if (stopped || alive.expired()) {
      return;
    }
    const auto now = std::chrono::steady_clock::now();
    const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
    for (const auto& connection : all) {
      connection->look(now);
    }
    watch();
  });
}

void RedisServer::renew_callers() {
  const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
  for (const auto& connection : all) {
    connection->renew();
  }
}

void RedisServer::answer_soon(std::shared_ptr<Connection> connection) {
  if (due_.empty()) {
    asio::post(io_, [this, alive = std::weak_ptr<int>(alive_)] {
      if (!alive.expired()) {
        answer();
      }
    });
  }
  due_.push_back(std::move(connection));
}

// One step after the other for all connections: code that the processor has just run is still in
// its cache then, and with TLS there is more than that holds.
void RedisServer::answer() {
  answering_.swap(due_);
  for (const auto& connection : answering_) {
    connection->run();
  }
  for (const auto& connection : answering_) {
    connection->seal();
  }
  for (const auto& connection : answering_) {
    connection->write();
  }
  for (const auto& connection : answering_) {
    connection->read();
  }
  answering_.clear();
}

void RedisServer::flush() {
  for (const auto& connection : std::exchange(answered_, {})) {
    connection->flush();
  }
}

}  // namespace brigade::api
