#include "app/envoy/envoy_server.h"

#include <array>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/post.hpp>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "api/socket/client_socket.h"
#include "envoy/grpc_conversation.h"
#include "envoy/http_conversation.h"

namespace brigade::app {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::string_view kHttp2 = "PRI ";  // how HTTP/2 begins, and no request of HTTP/1.1
constexpr std::chrono::seconds kWatchEvery(1);
constexpr unsigned kDeliveredWithin = 4000;  // ms; less than node::Rules::assignment_way

base::TimePoint steady_now() {
  return base::TimePoint(SteadyClock::now().time_since_epoch());
}

}  // namespace

class EnvoyServer::Connection final : public api::ClientConnection,
                                      public api::Intake::Member,
                                      public std::enable_shared_from_this<Connection> {
 public:
  Connection(EnvoyServer& server, api::Listener::Socket socket)
      : server_(server),
        alive_(server.alive_),
        socket_(std::move(socket), api::Protocol::kEnvoy, server.decisions_, server.limits_.tls),
        timer_(socket_.get_executor()),
        part_(server.budget_) {}

  void read() {
    if (reading_ || writing_ || is_queued() || !socket_.is_open()) {
      return;
    }
    reading_ = true;
    socket_.read(buffer_, [self = shared_from_this()](std::error_code error, std::size_t size) {
      self->reading_ = false;
      if (self->alive_.expired() || !self->socket_.is_open()) {
        return;
      }
      if (error) {
        self->close();
        return;
      }
      self->unfed_ = {self->buffer_.data(), size};
      self->has_more_ = size == api::kReadBytes;
      self->intake_ == nullptr || self->intake_->lets_in() ? self->resume() : self->queue();
    });
  }

  void resume() override {
    constexpr std::size_t kPieceBytes = 1024;  // about ten calls
    const auto keep = shared_from_this();
    double before = 0;
    double taken = server_.decisions_.room_taken();
    do {
      while (!arrivals_.empty() && arrivals_.front().first <= fed_) {
        arrivals_.pop_front();
      }
      const std::string_view piece = unfed_.substr(0, kPieceBytes);
      unfed_.remove_prefix(piece.size());
      fed_ += piece.size();
      received(piece);
      before = std::exchange(taken, server_.decisions_.room_taken());
    } while (!unfed_.empty() && socket_.is_open() && (taken < 1 || taken <= before));
    if (conversation_) {
      await_deadline();
      write();
    }
    if (unfed_.empty() && !has_more_ && !arrivals_.empty() && socket_.unread() == 0) {
      arrivals_.clear();  // under TLS, the kernel has counted more bytes than are fed
    }
    !unfed_.empty() && socket_.is_open() ? queue() : read();
  }
  [[nodiscard]] bool has_left() override { return socket_.has_ended(); }
  [[nodiscard]] api::IntakeQueue::TimePoint answered_at() const override {
    return socket_.written_at();
  }

  // The server goes; what the loop still holds of this connection must not touch it.
  void end() {
    if (is_queued()) {
      intake_->remove(*this);
    }
    conversation_.reset();
    timer_.cancel();
    socket_.close();
  }

  void close() override {
    end();
    server_.limiter_.remove(*this);
    server_.connections_.erase(shared_from_this());
  }

  void shut_down() {
    if (conversation_) {
      conversation_->shut_down();
    }
  }

  [[nodiscard]] std::optional<TimePoint> last_request(TimePoint now) const override {
    if (!conversation_ || last_ || conversation_->requests() == 0) {
      return std::nullopt;
    }
    return writing_ || is_queued() || conversation_->busy() ? now : used_at_;
  }

  // Once in a while.
  void look(TimePoint now) {
    if (!writing_ && !last_) {
      stuck_since_ = now;
    } else if (now - stuck_since_ >= (last_ ? kWatchEvery * 2 : server_.limits_.patience)) {
      close();
      return;
    }
    if (conversation_) {
      conversation_->wake(steady_now());
      (void)part_.hold(conversation_->held() + out_.capacity());  // answers have freed memory
    }
  }

 private:
  void queue() {
    constexpr std::size_t kCallBytes = 200;
    const std::size_t bytes = unfed_.size() + socket_.unread();
    if (arrivals_.empty() || arrivals_.back().first < fed_ + bytes) {
      arrivals_.emplace_back(fed_ + bytes, steady_now());
    }
    intake_->wait(*this, bytes / kCallBytes);
  }

  void received(std::string_view bytes) {
    if (last_) {
      return;  // read so that the client reads the last answer
    }
    if (!conversation_) {
      first_ += bytes;
      if (first_.size() < kHttp2.size() && kHttp2.starts_with(first_)) {
        return;
      }
      begin();
      bytes = first_;
    }
    const std::size_t requests = conversation_->requests();
    conversation_->set_short_of_memory(server_.budget_->held() > server_.limits_.held / 2 ||
                                       part_.held() > server_.limits_.held / 4);
    conversation_->set_waited(arrivals_.empty() ? base::Duration::zero()
                                                : steady_now() - arrivals_.front().second);
    // Not as a batch: a clock reading from before a large call is parsed can be older than the
    // owner's authority, and the call would be charged and then fail (protocol 3.5).
    const bool goes_on = conversation_->receive(bytes, steady_now());
    std::string().swap(first_);
    if (conversation_->requests() != requests) {
      used_at_ = SteadyClock::now();
    }
    if (!part_.hold(conversation_->held() + out_.capacity()) ||
        part_.held() > server_.limits_.held / 4 * 3) {
      close();
      return;
    }
    ends_ = ends_ || !goes_on;
  }

  void begin() {
    const auto answered = [this] { answer_soon(); };
    if (first_.starts_with(kHttp2)) {
      conversation_ = std::make_unique<envoy::GrpcConversation>(server_.service_, answered);
    } else {
      conversation_ = std::make_unique<envoy::HttpConversation>(server_.service_, answered);
    }
  }

  // What is decided in one turn of the loop goes out in one write.
  void answer_soon() {
    if (!std::exchange(answering_, true)) {
      asio::post(socket_.get_executor(), [self = shared_from_this()] {
        self->answering_ = false;
        if (self->conversation_) {
          self->write();
          self->read();
        }
      });
    }
  }

  void await_deadline() {
    const base::TimePoint next = conversation_->next_deadline();
    if (next >= awaited_) {
      return;
    }
    awaited_ = next;
    timer_.expires_at(SteadyClock::time_point(next.time_since_epoch()));
    timer_.async_wait([self = shared_from_this()](std::error_code stopped) {
      if (!stopped && self->conversation_) {
        self->awaited_ = base::kNever;
        self->conversation_->wake(steady_now());
        self->await_deadline();
      }
    });
  }

  // At once as far as the kernel takes it; the rest when it takes more.
  void write() {
    while (!writing_ && socket_.is_open()) {
      out_.clear();
      conversation_->take_output(out_);
      if (out_.empty()) {
        if ((ends_ && !conversation_->busy()) || conversation_->over()) {
          linger();
        }
        return;
      }
      std::error_code error;
      const std::size_t sent = socket_.write_some(out_, error);
      if (error && error != asio::error::would_block) {
        if (!has_input()) {
          close();
        }
        return;
      }
      if (sent < out_.size()) {
        write_later(sent);
      }
    }
  }

  // The proxy may have sent calls that did not run yet. Some may be charges.
  [[nodiscard]] bool has_input() const {
    return reading_ || !unfed_.empty() || has_more_ || socket_.unread() > 0;
  }

  void write_later(std::size_t sent) {
    writing_ = true;
    socket_.write(std::string_view(out_).substr(sent),
                  [self = shared_from_this()](std::error_code error, std::size_t) {
                    self->writing_ = false;
                    if (self->alive_.expired() || !self->conversation_) {
                      return;
                    }
                    if (error && !self->has_input()) {
                      self->close();
                      return;
                    }
                    self->write();
                    self->read();
                  });
  }

  // Closing at once, with bytes unread, would make the kernel take the last answer back.
  void linger() {
    if (!std::exchange(last_, true)) {
      socket_.finish();
    }
  }

  EnvoyServer& server_;
  api::Intake* intake_ = server_.limits_.intake;
  std::weak_ptr<int> alive_;
  api::ClientSocket socket_;
  asio::steady_timer timer_;
  api::MemoryBudget::Part part_;
  std::unique_ptr<envoy::Conversation> conversation_;  // none before the client has said which
  std::string first_;                                  // said until then
  std::array<char, api::kReadBytes> buffer_{};
  std::string_view unfed_;  // of the buffer
  std::size_t fed_ = 0;     // bytes
  // While it waits for turns: so many bytes had arrived by that time.
  std::deque<std::pair<std::size_t, base::TimePoint>> arrivals_;
  bool has_more_ = false;  // the last read filled the buffer
  std::string out_;
  std::optional<TimePoint> used_at_;
  TimePoint stuck_since_ = SteadyClock::now();
  base::TimePoint awaited_ = base::kNever;  // when the timer is due
  bool reading_ = false;
  bool writing_ = false;
  bool answering_ = false;
  bool ends_ = false;  // no request is read any more
  bool last_ = false;  // and everything is answered
};

EnvoyServer::EnvoyServer(asio::ip::tcp::acceptor acceptor, api::DecisionService& decisions,
                         envoy::RateLimitService& service, const EnvoyLimits& limits)
    : decisions_(decisions),
      service_(service),
      limits_(limits),
      budget_(std::make_shared<api::MemoryBudget>(limits.held)),
      limiter_(limits.connections),
      watch_(acceptor.get_executor()),
      listener_(std::move(acceptor),
                [this](api::Listener::Socket socket) { accepted(std::move(socket)); }) {
  watch();
}

EnvoyServer::~EnvoyServer() {
  alive_.reset();
  for (const auto& connection : connections_) {
    connection->end();
  }
}

void EnvoyServer::accepted(api::Listener::Socket socket) {
  // What a client is assigned counts from when it was sent: nothing may come long after that.
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &kDeliveredWithin,
               sizeof kDeliveredWithin);
  const api::Remote remote = api::remote_of(socket);
  const auto now = SteadyClock::now();
  const auto place = limiter_.make_room(remote.address, remote.on_this_machine, now);
  if (place == api::ConnectionLimiter::Place::kNone) {
    decisions_.refused_client(api::Protocol::kEnvoy, remote.address.to_string(), api::kAllBusy);
    return;
  }
  auto connection = std::make_shared<Connection>(*this, std::move(socket));
  connections_.insert(connection);
  limiter_.add(*connection, remote.address, place, now);
  connection->read();
}

void EnvoyServer::watch() {
  watch_.expires_after(kWatchEvery);
  watch_.async_wait([this, alive = std::weak_ptr<int>(alive_)](std::error_code stopped) {
    if (stopped || alive.expired()) {
      return;
    }
    const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
    for (const auto& connection : all) {
      connection->look(SteadyClock::now());
    }
    watch();
  });
}

void EnvoyServer::stop_accepting() {
  listener_.stop();
  const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
  for (const auto& connection : all) {
    connection->shut_down();
  }
}

}  // namespace brigade::app
