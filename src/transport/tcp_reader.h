// Reads a TCP socket through Asio without the recv() that finds nothing.
//
// Asio tries recv() at the start of every read, unless the last one reported the end of the stream.
// Between a request and the next, that call nearly always fails with EAGAIN. With TCP_INQ the
// kernel says with each read whether more bytes, or the end of the stream, are waiting. If not, the
// next read waits for epoll first.
//
// TCP_INQ does not report a reset that arrived together with the last bytes. Such a connection
// looks like one whose peer has vanished, until it is written to or timed out.
//
// Threads: the io_context's.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include <asio/buffer.hpp>
#include <asio/ip/tcp.hpp>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace brigade::transport {

// A buffer of its own type, so that only TcpReader's reads take the code below.
struct ReadBuffer : asio::mutable_buffer {
  using asio::mutable_buffer::mutable_buffer;
};

}  // namespace brigade::transport

// Asio has no public way to say that a socket is drained, so this replaces the one step of its read
// operation that makes the system call. Queueing, cancelling and completing remain Asio's.
template <>
inline asio::detail::reactor_op::status
asio::detail::reactive_socket_recv_op_base<brigade::transport::ReadBuffer>::do_perform(
    reactor_op* base) {
  auto& read = *static_cast<reactive_socket_recv_op_base*>(base);
  iovec room{.iov_base = read.buffers_.data(), .iov_len = read.buffers_.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{};
  message.msg_iov = &room;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t size = ::recvmsg(read.socket_, &message, MSG_DONTWAIT);
  if (size < 0 && errno == EAGAIN) {
    return not_done;
  }
  if (size <= 0) {
    read.ec_ = size == 0 ? error_code(error::eof) : error_code(errno, error::get_system_category());
    return done;
  }
  read.bytes_transferred_ = static_cast<std::size_t>(size);
  const cmsghdr* const told = CMSG_FIRSTHDR(&message);
  if (told == nullptr || told->cmsg_level != IPPROTO_TCP || told->cmsg_type != TCP_CM_INQ) {
    return done;
  }
  int waiting = 0;
  std::memcpy(&waiting, CMSG_DATA(told), sizeof waiting);
  return waiting == 0 ? done_and_exhausted : done;
}

namespace brigade::transport {

// One for each connection.
class TcpReader {
 public:
  // A connection for one or two requests would pay more for the socket option than it saves.
  static constexpr int kPlainReads = 4;

  // As socket.async_read_some().
  template <class Socket, class Handler>
  void read(Socket& socket, std::span<char> room, Handler&& done) {
    if (reads_ == kPlainReads) {
      constexpr int kOn = 1;  // where the kernel refuses it, reads stay as they were
      ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_INQ, &kOn, sizeof kOn);
    }
    reads_ = std::min(reads_, kPlainReads) + 1;
    socket.async_read_some(ReadBuffer(room.data(), room.size()), std::forward<Handler>(done));
  }

 private:
  int reads_ = 0;
};

}  // namespace brigade::transport
