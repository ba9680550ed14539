#include "connection.h"

#include <array>
#include <cerrno>
#include <charconv>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

namespace brigade::load {
namespace {

long leading_number(std::string_view text) {
  long number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// The size of the reply that `bytes` begin with, once all of it has arrived.
std::optional<std::size_t> redis_reply_size(std::string_view bytes) {
  std::size_t size = 0;
  for (long values = 1; values > 0; --values) {
    const std::size_t line_end = bytes.find("\r\n", size);
    if (line_end == std::string_view::npos) {
      return std::nullopt;
    }
    const std::string_view line = bytes.substr(size, line_end - size);
    size = line_end + 2;
    const bool undecided = line.starts_with("-UNAVAILABLE") || line.starts_with("-UNCERTAIN") ||
                           line.starts_with("-TRYAGAIN");
    if (line.empty() || (line[0] == '-' && !undecided)) {
      throw std::runtime_error("the server answered " + std::string(line));
    }
    const long count = leading_number(line.substr(1));
    if (line[0] == '*' && count > 0) {
      values += count;
    } else if (line[0] == '$' && count >= 0) {
      size += static_cast<std::size_t>(count) + 2;
    }
  }
  return size <= bytes.size() ? std::optional(size) : std::nullopt;
}

std::optional<std::size_t> http_reply_size(std::string_view bytes) {
  const std::size_t head_end = bytes.find("\r\n\r\n");
  if (head_end == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view head = bytes.substr(0, head_end);
  if (!head.starts_with("HTTP/1.1 200") && !head.starts_with("HTTP/1.1 429")) {
    throw std::runtime_error("the server answered " + std::string(bytes));
  }
  std::size_t size = head_end + 4;
  constexpr std::string_view kLength = "Content-Length: ";
  if (const std::size_t at = head.find(kLength); at != std::string_view::npos) {
    size += static_cast<std::size_t>(leading_number(head.substr(at + kLength.size())));
  }
  return size <= bytes.size() ? std::optional(size) : std::nullopt;
}

std::optional<std::size_t> reply_size(std::string_view bytes) {
  return bytes.starts_with('H') ? http_reply_size(bytes) : redis_reply_size(bytes);
}

}  // namespace

Connection::Connection(std::uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    const int error = errno;
    close(socket_);
    throw std::system_error(error, std::generic_category(), "port " + std::to_string(port));
  }
  constexpr int kOn = 1;
  setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn);
}

Connection::~Connection() {
  close(socket_);
}

void Connection::add(std::string_view request, std::optional<Clock::time_point> due) {
  out_ += request;
  due_.push_back(due);
}

void Connection::flush() {
  for (std::string_view rest = out_; !rest.empty();) {
    const ssize_t sent = send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent < 0) {
      throw std::system_error(errno, std::generic_category(), "send");
    }
    rest.remove_prefix(static_cast<std::size_t>(sent));
  }
  out_.clear();
}

void Connection::read_more() {
  std::array<char, 16384> buffer;
  const ssize_t size = recv(socket_, buffer.data(), buffer.size(), 0);
  if (size <= 0) {
    throw std::runtime_error("the server closed a connection");
  }
  in_.append(buffer.data(), static_cast<std::size_t>(size));
}

std::string Connection::ask(std::string_view request) {
  out_ = request;
  flush();
  while (!reply_size(in_)) {
    read_more();
  }
  return std::exchange(in_, {});
}

void Connection::receive(std::vector<Clock::duration>& latencies) {
  read_more();
  const Clock::time_point now = Clock::now();
  std::string_view rest = in_;
  while (const auto reply = reply_size(rest)) {
    if (due_.empty()) {
      throw std::runtime_error("the server sent more replies than it got requests");
    }
    if (const auto& due = due_.front()) {
      latencies.push_back(now - *due);
    }
    due_.pop_front();
    rest.remove_prefix(*reply);
  }
  in_.erase(0, in_.size() - rest.size());
}

}  // namespace brigade::load
