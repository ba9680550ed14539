#include "net/frame_stream.h"

#include <algorithm>
#include <span>
#include <utility>

#include <asio/post.hpp>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace brigade::net {

namespace {

constexpr std::size_t kOwnChunk = std::size_t{16} << 10;     // payloads from here on are not copied
constexpr std::size_t kSharedChunk = std::size_t{64} << 10;  // a shared chunk's size limit
constexpr std::size_t kWrittenAtOnce = std::size_t{256} << 10;  // takes 0.2 ms to seal
constexpr std::size_t kOpenedAtOnce = std::size_t{16} << 10;
constexpr auto kLinger = std::chrono::seconds(1);
constexpr const char* kClosedThere = "closed by the other side";
constexpr const char* kDamaged = "what arrived was not what the other side sent";

// What to wait for until a session that could not go on can.
asio::socket_base::wait_type wait_for(secure::TlsSession::Result result) {
  return result == secure::TlsSession::Result::kWaitsToRead ? asio::socket_base::wait_read
                                                            : asio::socket_base::wait_write;
}

// A peer whose machine vanished is noticed in seconds even when nothing else is sent to it. What
// was sent and not acknowledged in time ends the connection: the kernel would repeat it after
// ever longer pauses, and the peer would hear nothing for as long again as the network was cut.
void tune(asio::ip::tcp::socket& socket, base::Duration send_patience) {
  asio::error_code ignored;
  socket.non_blocking(true, ignored);
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  const int fd = socket.native_handle();
  constexpr int kIdleSeconds = 10;
  constexpr int kProbeSeconds = 3;
  constexpr int kProbes = 3;
  const auto patience_ms = static_cast<unsigned>(send_patience / base::milliseconds(1));
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(kIdleSeconds));
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &kProbeSeconds, sizeof(kProbeSeconds));
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &kProbes, sizeof(kProbes));
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &patience_ms, sizeof(patience_ms));
}

}  // namespace

void FrameStream::Outbox::append(FrameKind kind, std::string payload) {
  bytes += kFrameHeaderBytes + payload.size();
  ++frames;
  const bool fits =
      last_is_shared && chunks.back().size() + kFrameHeaderBytes + payload.size() <= kSharedChunk;
  if (!fits) {
    chunks.emplace_back();
    last_is_shared = true;
  }
  if (payload.size() < kOwnChunk) {
    append_frame(chunks.back(), kind, payload);
    return;
  }
  const auto header = frame_header(kind, payload);
  chunks.back().append(header.data(), header.size());
  chunks.push_back(std::move(payload));
  last_is_shared = false;
}

// Keeps the first chunk's memory: in the steady state a turn's frames cost no allocation.
void FrameStream::Outbox::clear() {
  if (!chunks.empty()) {
    std::string first = std::move(chunks.front());
    chunks.clear();
    last_is_shared = first.capacity() <= 2 * kSharedChunk;
    if (last_is_shared) {
      first.clear();
      chunks.push_back(std::move(first));
    }
  }
  bytes = 0;
  frames = 0;
}

FrameStream::FrameStream(PeerSocket socket, std::size_t max_payload, base::Duration send_patience,
                         Listener& listener)
    : socket_(std::move(socket)),
      timer_(socket_.tcp.get_executor()),
      listener_(&listener),
      cutter_(max_payload) {
  tune(socket_.tcp, send_patience);
}

void FrameStream::start() {
  read();
}

void FrameStream::read() {
  std::span<char> room = cutter_.room();
  if (socket_.tls) {
    room = room.first(std::min(room.size(), kOpenedAtOnce));
    if (socket_.tls->has_pending()) {
      // Others have their turn in between, as with a socket.
      asio::post(socket_.tcp.get_executor(),
                 [self = shared_from_this(), room] { self->open_sealed(room, 0); });
      return;
    }
  }
  reader_.read(socket_.tcp, room,
               [self = shared_from_this(), room](const asio::error_code& error, std::size_t n) {
                 if (error) {
                   self->fail(error == asio::error::eof ? kClosedThere : error.message());
                 } else if (self->socket_.tls) {
                   self->open_sealed(room, n);
                 } else {
                   self->on_read(n);
                 }
               });
}

// `taken` bytes of `room` came from the socket.
void FrameStream::open_sealed(std::span<char> room, std::size_t taken) {
  using Result = secure::TlsSession::Result;
  if (!socket_.tcp.is_open()) {
    return;  // the descriptor may be another connection's by now
  }
  const auto progress = socket_.tls->read(room, taken);
  switch (progress.result) {
    case Result::kDone:
      on_read(progress.bytes);
      return;
    case Result::kWaitsToRead:
      read();
      return;
    case Result::kWaitsToWrite:
      socket_.tcp.async_wait(asio::socket_base::wait_write,
                             [self = shared_from_this(), room](const asio::error_code& error) {
                               if (error) {
                                 self->fail(error.message());
                               } else {
                                 self->open_sealed(room, 0);
                               }
                             });
      return;
    case Result::kClosed:
      fail(kClosedThere);
      return;
    case Result::kFailed:
      fail(kDamaged);
  }
}

void FrameStream::on_read(std::size_t n) {
  cutter_.filled(n);
  while (listener_ != nullptr) {
    const auto frame = cutter_.next();
    if (!frame) {
      break;
    }
    listener_->on_frame(*frame);
  }
  if (finishing_) {
    while (cutter_.next()) {  // whatever still arrives is not wanted
    }
  }
  if (cutter_.broken() != nullptr) {
    fail(cutter_.broken());
  } else if (listener_ != nullptr || finishing_) {
    read();
  }
}

void FrameStream::send(FrameKind kind, std::string payload) {
  if (listener_ == nullptr) {
    return;
  }
  waiting_.append(kind, std::move(payload));
  post_flush();
}

void FrameStream::post_flush() {
  if (writing_ || flush_posted_) {
    return;
  }
  flush_posted_ = true;
  asio::post(socket_.tcp.get_executor(), [self = shared_from_this()] {
    self->flush_posted_ = false;
    self->flush();
  });
}

void FrameStream::flush() {
  if (writing_ || !socket_.tcp.is_open()) {
    return;
  }
  if (waiting_.frames == 0) {
    if (finishing_) {  // the end of the stream follows the last frame
      asio::error_code ignored;
      socket_.tcp.shutdown(asio::socket_base::shutdown_send, ignored);
    }
    return;
  }
  writing_ = true;
  std::swap(waiting_, leaving_);
  chunk_ = 0;
  chunk_written_ = 0;
  write();
}

void FrameStream::written(const asio::error_code& error) {
  writing_ = false;
  leaving_.clear();
  if (error) {
    fail(error.message());
  } else {
    flush();
  }
}

// As much as the socket takes now.
secure::TlsSession::Progress FrameStream::write_some(std::string_view bytes,
                                                     asio::error_code& error) {
  using Result = secure::TlsSession::Result;
  if (socket_.tls) {
    const auto progress = socket_.tls->write(bytes);
    if (progress.result == Result::kClosed || progress.result == Result::kFailed) {
      error = asio::error::connection_reset;
    }
    return progress;
  }
  const std::size_t sent = socket_.tcp.write_some(asio::buffer(bytes), error);
  if (error == asio::error::would_block) {
    error.clear();
    return {.result = Result::kWaitsToWrite};
  }
  return {.result = error ? Result::kClosed : Result::kDone, .bytes = sent};
}

// Goes on until everything is written, the socket takes no more, or others must have their turn.
void FrameStream::write() {
  using Result = secure::TlsSession::Result;
  if (!socket_.tcp.is_open()) {
    written(asio::error::operation_aborted);
    return;
  }
  Result result = Result::kDone;
  asio::error_code failure;
  for (std::size_t sent = 0; chunk_ < leaving_.chunks.size() && sent < kWrittenAtOnce;) {
    const std::string_view rest = std::string_view(leaving_.chunks[chunk_]).substr(chunk_written_);
    if (rest.empty()) {
      ++chunk_;
      chunk_written_ = 0;
      continue;
    }
    const auto progress = write_some(rest, failure);
    result = progress.result;
    if (result != Result::kDone) {
      break;
    }
    chunk_written_ += progress.bytes;
    sent += progress.bytes;
  }
  if (failure) {
    // The kernel tells once why a connection ended. A read that has heard it goes first.
    asio::post(socket_.tcp.get_executor(),
               [self = shared_from_this(), failure] { self->written(failure); });
  } else if (chunk_ == leaving_.chunks.size()) {
    written({});
  } else {
    const auto what = result == Result::kDone ? asio::socket_base::wait_write : wait_for(result);
    socket_.tcp.async_wait(what, [self = shared_from_this()](const asio::error_code& error) {
      if (error) {
        self->written(error);
      } else {
        self->write();
      }
    });
  }
}

void FrameStream::finish() {
  if (listener_ == nullptr) {
    return;
  }
  // Closing now would reset the connection if unread bytes are here, and the reset would overtake
  // what was sent: read on until the other side has seen the end.
  listener_ = nullptr;
  finishing_ = true;
  expect_within(kLinger, "");
  post_flush();
}

void FrameStream::close() {
  listener_ = nullptr;
  shut();
}

void FrameStream::expect_within(base::Duration patience, const char* reason) {
  ++patience_number_;
  if (patience == base::Duration::zero()) {
    timer_.cancel();
    return;
  }
  timer_.expires_after(patience);
  timer_.async_wait(
      [weak = weak_from_this(), number = patience_number_, reason](const asio::error_code& error) {
        const auto self = weak.lock();
        if (!error && self && self->patience_number_ == number) {
          self->fail(reason);
        }
      });
}

void FrameStream::fail(const std::string& reason) {
  Listener* const listener = std::exchange(listener_, nullptr);
  shut();
  if (listener != nullptr) {
    listener->on_closed(reason);
  }
}

void FrameStream::shut() {
  finishing_ = false;
  ++patience_number_;
  timer_.cancel();
  asio::error_code ignored;
  socket_.tcp.close(ignored);
  waiting_.clear();
}

}  // namespace brigade::net
