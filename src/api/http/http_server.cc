#include "api/http/http_server.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <system_error>
#include <utility>

#include <asio/post.hpp>

#include "api/socket/client_socket.h"

namespace brigade::api {
namespace {

using asio::ip::tcp;
using SteadyClock = std::chrono::steady_clock;

// How often a connection's time limits are looked at, at least.
constexpr base::Duration kLookAtMost = base::seconds(5);
// What a refused client still sends is read for so long, so that it reads why it is refused.
constexpr base::Duration kLinger = base::seconds(2);
// How often a check that waits for the node's start is looked at.
constexpr base::Duration kStartLookedAt = base::milliseconds(10);

// How the answer to one request is framed.
struct Framing {
  bool keep_alive = true;
  bool http_1_0 = false;
  bool without_body = false;  // to HEAD
};

void append_response(std::string& out, const HttpResponse& response, const Framing& framing,
                     std::string_view date) {
  out += "HTTP/1.1 " + std::to_string(response.status) + ' ';
  out += reason_phrase(response.status);
  out.append("\r\nDate: ").append(date);
  if (!response.content_type.empty()) {
    out.append("\r\nContent-Type: ").append(response.content_type);
  }
  out += "\r\nContent-Length: " + std::to_string(response.body.size());
  for (const auto& [name, value] : response.headers) {
    out.append("\r\n").append(name).append(": ").append(value);
  }
  if (!framing.keep_alive) {
    out += "\r\nConnection: close";
  } else if (framing.http_1_0) {
    out += "\r\nConnection: keep-alive";
  }
  out += "\r\n\r\n";
  if (!framing.without_body) {
    out += response.body;
  }
}

}  // namespace

class HttpServer::Connection final : public ClientConnection,
                                     public Intake::Member,
                                     public std::enable_shared_from_this<Connection> {
 public:
  // `client`: its address. `health_only`: it got one of the last places, for a health check.
  Connection(HttpServer& server, Listener::Socket socket, std::string client, bool health_only)
      : server_(server),
        alive_(server.alive_),
        limits_(server.limits_),
        socket_(std::move(socket), Protocol::kHttp, server.service_, server.limits_.tls),
        client_(std::move(client)),
        timer_(socket_.get_executor()),
        session_(server.service_, server.admin_, server.wall_clock_, server.own_names_,
                 server.open_levels_),
        reader_(server.limits_.message),
        part_(server.budget_),
        health_only_(health_only) {}

  void start() {
    read_by_ = SteadyClock::now() + limits_.reading;
    session_.watch_client([this] { return has_left(); });
    watch();
    read();
  }

  // Nothing is called on the gateway any more; the socket is closed.
  void end() {
    if (!ended_) {
      ended_ = true;
      if (is_queued()) {
        limits_.intake->remove(*this);
      }
      session_.end();
      timer_.cancel();
      socket_.close();
    }
  }

  void close() override {
    end();
    if (!alive_.expired()) {
      server_.limiter_.remove(*this);
      server_.connections_.erase(shared_from_this());
    }
  }

  void renew() {
    if (!session_.renew()) {
      close();
    }
  }

  [[nodiscard]] std::optional<TimePoint> last_request(TimePoint now) const override {
    if (lingering_) {
      return std::nullopt;
    }
    return deciding_ || writing_ ? now : used_at_;
  }

 private:
  // ---- time ----

  // When the client has been too slow.
  [[nodiscard]] SteadyClock::time_point due() const {
    if (lingering_) {
      return read_by_;
    }
    if (writing_) {
      return written_by_;
    }
    return deciding_ ? SteadyClock::time_point::max() : read_by_;
  }

  void watch() {
    timer_.expires_after(std::min({kLookAtMost, limits_.reading, limits_.writing}));
    timer_.async_wait([self = shared_from_this()](std::error_code error) {
      if (error || self->ended_) {
        return;
      }
      if (SteadyClock::now() >= self->due()) {
        self->close();
      } else {
        self->watch();
      }
    });
  }

  // ---- in ----

  void read() {
    if (reading_ || ended_ || gone_ || is_queued() ||
        (!lingering_ && pending_.size() > limits_.ahead)) {
      return;
    }
    reading_ = true;
    socket_.read(buffer_, [self = shared_from_this()](std::error_code error, std::size_t size) {
      self->reading_ = false;
      self->on_read(error, size);
    });
  }

  void on_read(std::error_code error, std::size_t size) {
    if (ended_) {
      return;
    }
    if (error) {
      // What is answered already is still sent: the client may have closed its sending side only.
      gone_ = true;
      if (!is_queued() && (deciding_ || error != asio::error::eof || (!writing_ && out_.empty()))) {
        close();
      }
      return;
    }
    if (!lingering_) {
      pending_.append(buffer_.data(), size);
      process();
      if (!part_.hold(pending_.capacity() + out_.capacity() + sending_.capacity() +
                      reader_.held())) {
        close();
      }
    }
    read();
  }

  // Reads requests and has them decided, one after the other.
  void process() {
    processing_ = true;
    while (!deciding_ && !last_ && !pending_.empty() && out_.size() < limits_.unread) {
      const auto fed = reader_.feed(pending_);
      pending_.erase(0, fed.used);
      if (reader_.take_expectation()) {
        out_ += "HTTP/1.1 100 Continue\r\n\r\n";
      }
      if (fed.state == HttpRequestReader::State::kRefused) {
        framing_ = {.keep_alive = false};
        answered(reader_.refusal());
      } else if (fed.state == HttpRequestReader::State::kRequest) {
        if (server_.service_.is_starting() && is_check(reader_.request().path)) {
          deciding_ = true;
          await_start();
          break;
        }
        if (must_wait()) {
          constexpr std::size_t kRequestBytes = 200;
          deciding_ = true;
          limits_.intake->wait(*this, pending_.size() / kRequestBytes);
          break;
        }
        decide();
        reader_.release();
      }
    }
    processing_ = false;
    write();
  }

  // A proxy would take "no decision" for an admission. If this takes long, it asks another node.
  void await_start() {
    const auto timer = std::make_shared<asio::steady_timer>(socket_.get_executor(), kStartLookedAt);
    timer->async_wait([timer, weak = weak_from_this()](std::error_code error) {
      if (const auto self = weak.lock(); self && !self->ended_ && !error) {
        self->server_.service_.is_starting() ? self->await_start() : self->resume();
      }
    });
  }

  // Operators and health checks get through to an overloaded node.
  bool must_wait() {
    const std::string_view path = reader_.request().path;
    return limits_.intake != nullptr &&
           (path == "/v1/acquire" || path == "/v1/settle" || path == "/v1/renew" ||
            path == "/v1/pause" || path.starts_with("/v1/done") || is_check(path)) &&
           !limits_.intake->lets_in();
  }

  void resume() override {
    const auto keep = shared_from_this();
    processing_ = true;
    decide();
    reader_.release();
    if (gone_ && deciding_) {
      return close();
    }
    process();
    read();
  }
  [[nodiscard]] bool has_left() override { return socket_.has_ended(); }
  [[nodiscard]] IntakeQueue::TimePoint answered_at() const override { return socket_.written_at(); }

  void decide() {
    HttpRequest request = reader_.request();
    request.client = client_;
    framing_ = {.keep_alive = reader_.keep_alive(),
                .http_1_0 = reader_.http_1_0(),
                .without_body = request.method == "HEAD"};
    deciding_ = true;
    if (health_only_) {
      framing_.keep_alive = false;
      // A proxy would show the error to its visitor.
      if (!HttpSession::checks_health(request) && !is_check(request.path)) {
        answered(error_response(
            503, "too_many_connections",
            "this node is at its connection limit: use fewer connections, or ask another node"));
        return;
      }
    }
    session_.handle(request, [weak = weak_from_this()](const HttpResponse& response) {
      if (const auto self = weak.lock()) {
        self->answered(response);
      }
    });
  }

  // ---- out ----

  void answered(const HttpResponse& response) {
    if (ended_) {
      return;
    }
    deciding_ = false;
    // A proxy asks another node if this one hangs up, but not if it answers without a decision.
    const bool sends_away = server_.stopping_ && session_.asks_for_proxy();
    framing_.keep_alive = framing_.keep_alive && !sends_away;
    last_ = !framing_.keep_alive;
    if (!sends_away || !is_undecided(response)) {
      append_response(out_, response, framing_, server_.date());
    }
    used_at_ = SteadyClock::now();
    read_by_ = *used_at_ + limits_.reading;
    if (processing_) {
      return;
    }
    write();
    // Not from here: the gateway is in the middle of answering.
    asio::post(socket_.get_executor(), [self = shared_from_this()] {
      if (!self->ended_) {
        self->process();
        self->read();
      }
    });
  }

  // One write at a time; what gathers meanwhile goes out with the next one.
  void write() {
    if (writing_ || ended_) {
      return;
    }
    if (out_.empty()) {
      if (gone_ && !is_queued()) {
        close();
      } else if (last_ && !lingering_) {
        linger();
      }
      return;
    }
    writing_ = true;
    written_by_ = SteadyClock::now() + limits_.writing;
    sending_.clear();
    std::swap(sending_, out_);
    socket_.write(sending_, [self = shared_from_this()](std::error_code error, std::size_t) {
      self->writing_ = false;
      if (self->ended_) {
        return;
      }
      if (error) {
        self->close();
        return;
      }
      if (self->used_at_) {
        self->used_at_ = SteadyClock::now();
      }
      self->process();
      self->read();
    });
  }

  // Closing at once, with bytes unread, would make the kernel take the last answer back.
  void linger() {
    lingering_ = true;
    read_by_ = SteadyClock::now() + kLinger;
    socket_.finish();
    read();
  }

  HttpServer& server_;
  std::weak_ptr<int> alive_;
  const HttpLimits limits_;
  ClientSocket socket_;
  const std::string client_;  // its address
  asio::steady_timer timer_;
  HttpSession session_;
  HttpRequestReader reader_;
  MemoryBudget::Part part_;
  std::array<char, kReadBytes> buffer_{};
  std::string pending_;  // read, not yet fed
  std::string out_;      // answers that are not being written yet
  std::string sending_;
  Framing framing_;  // of the request that is decided
  SteadyClock::time_point read_by_;
  SteadyClock::time_point written_by_;
  std::optional<TimePoint> used_at_;  // when a request was answered, or an answer taken
  const bool health_only_;
  bool reading_ = false;
  bool writing_ = false;
  bool processing_ = false;
  bool deciding_ = false;  // a request waits for its answer
  bool last_ = false;      // no request is read any more
  bool lingering_ = false;
  bool gone_ = false;  // the client sends nothing any more
  bool ended_ = false;
};

HttpServer::HttpServer(tcp::acceptor acceptor, HttpServices services,
                       HttpSession::WallClock wall_clock, HttpLimits limits,
                       std::vector<std::string> own_names)
    : service_(services.decisions),
      admin_(services.admin),
      wall_clock_(std::move(wall_clock)),
      limits_(limits),
      own_names_(std::move(own_names)),
      budget_(std::make_shared<MemoryBudget>(limits.held)),
      limiter_(limits.connections),
      listener_(std::move(acceptor),
                [this](Listener::Socket socket) { accepted(std::move(socket)); }) {}

HttpServer::~HttpServer() {
  alive_.reset();
  for (const auto& connection : connections_) {
    connection->end();
  }
}

const std::string& HttpServer::date() {
  const std::int64_t now_ms = wall_clock_();
  if (std::exchange(date_s_, now_ms / 1000) != now_ms / 1000) {
    date_ = http_date(now_ms);
  }
  return date_;
}

void HttpServer::renew_callers() {
  const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
  for (const auto& connection : all) {
    connection->renew();
  }
}

void HttpServer::accepted(Listener::Socket socket) {
  const Remote remote = remote_of(socket);
  std::string client = remote.address.to_string();
  const auto now = SteadyClock::now();
  const auto place = limiter_.make_room(remote.address, true, now);
  if (place == ConnectionLimiter::Place::kNone) {
    service_.refused_client(Protocol::kHttp, client, kAllBusy);
    return;
  }
  const bool health_only = place == ConnectionLimiter::Place::kReserved && !remote.on_this_machine;
  auto connection =
      std::make_shared<Connection>(*this, std::move(socket), std::move(client), health_only);
  connections_.insert(connection);
  limiter_.add(*connection, remote.address, place, now);
  connection->start();
}

}  // namespace brigade::api
