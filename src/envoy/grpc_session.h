// One gRPC connection: HTTP/2 bytes in, calls out, answers in, bytes out. Knows no socket and no
// method. HTTP/2 itself is nghttp2's (RFC 9113).
//
// Threads: single-threaded. Limits: GrpcLimits. A message beyond them becomes a call that says so,
// and is dropped as it arrives. Long headers are trimmed (header_trimmer.h). A peer that breaks the
// protocol, or resets streams as in an attack, is told so in a last frame, and its connection is
// over.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "envoy/header_trimmer.h"
#include "envoy/messages.h"

struct nghttp2_session;

namespace brigade::envoy {

// https://grpc.github.io/grpc/core/md_doc_statuscodes.html
enum class GrpcStatus : std::uint8_t {
  kOk = 0,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kPermissionDenied = 7,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kUnauthenticated = 16
};

struct GrpcLimits {
  std::uint32_t streams = 1024;  // open at once
  // Trimmed headers decode to more than this only if they are an HPACK bomb: the stream is reset.
  std::size_t head = std::size_t{512} << 10U;
  std::size_t message = RateLimitRequest::kBytesMax;  // of a call
  std::size_t small = std::size_t{16} << 10U;         // the same while memory is short
  std::size_t unsent = std::size_t{256} << 10U;       // what one take_output() yields, about
};

class GrpcSession {
 public:
  using StreamId = std::int32_t;
  struct Call {
    StreamId stream = 0;
    std::string_view method;  // "/package.Service/Method"
    std::string_view message;
    std::string_view authorization;                   // the header; empty when not sent
    std::optional<std::chrono::nanoseconds> timeout;  // within which the client wants the answer
    bool too_large = false;                           // there is no `message`
  };
  // Called within receive() only. Views live for the call.
  class Calls {
   public:
    virtual ~Calls() = default;
    virtual void called(const Call& call) = 0;
    // Others are refused before their message is there: who streams it may never end it.
    [[nodiscard]] virtual bool knows(std::string_view /*method*/) const { return true; }
    // Whether clients send any number of messages to this method: each comes as a call of its own,
    // with the same stream, and a long one as several (message_cutter.h).
    [[nodiscard]] virtual bool streams(std::string_view /*method*/) const { return false; }
    // Nobody waits for this stream's answer any more; also after it was sent.
    virtual void ended(StreamId stream) = 0;
    // The client has reset this stream, so it has not read the whole answer. That may be long after
    // ended().
    virtual void cancelled(StreamId /*stream*/) {}
  };

  // Requires: `calls` outlives the session.
  explicit GrpcSession(Calls& calls, const GrpcLimits& limits = {});
  ~GrpcSession();
  GrpcSession(const GrpcSession&) = delete;
  GrpcSession& operator=(const GrpcSession&) = delete;

  // False: the connection is over; what take_output() still yields says why.
  bool receive(std::string_view bytes);
  // Sends a message of a call's answer; more may follow. Nothing when the stream has ended.
  void send(StreamId stream, std::string_view message);
  // Ends a call's answer; the text is for people, and goes with errors only.
  void finish(StreamId stream, GrpcStatus status = GrpcStatus::kOk, std::string_view text = {});
  // Sent before, and the client has not taken it yet.
  [[nodiscard]] bool unsent(StreamId stream) const;
  // Ends a call at once: what was not taken is not sent any more.
  void reset(StreamId stream);
  // No further calls: the client is asked to open another connection for them.
  void shut_down();

  // Appends what is to be sent, as far as the client may be sent it now.
  void take_output(std::string& out);
  // Nothing is expected and nothing is to be sent any more.
  [[nodiscard]] bool over() const;
  // Memory for calls and answers, in bytes.
  [[nodiscard]] std::size_t held() const { return held_ + trimmer_.held(); }
  void set_short_of_memory(bool is_short) { short_of_memory_ = is_short; }
  [[nodiscard]] bool short_of_memory() const { return short_of_memory_; }
  [[nodiscard]] std::size_t streams() const { return streams_.size(); }

 private:
  struct Stream;
  struct Callbacks;  // nghttp2's

  Stream* find(StreamId stream);
  void begin(Stream& stream);
  void complete(Stream& stream);
  void take_data(Stream& stream, std::string_view bytes);
  void take_messages(Stream& stream, std::string_view bytes);
  void call(const Stream& stream, std::string_view message, bool too_large);
  void submit(Stream& stream);

  Calls& calls_;
  GrpcLimits limits_;
  nghttp2_session* session_ = nullptr;
  std::unordered_map<StreamId, Stream> streams_;
  HeaderTrimmer trimmer_;
  std::size_t held_ = 0;
  bool short_of_memory_ = false;
};

// "20m" is 20 ms: gRPC's header `grpc-timeout`. Nullopt when it is none.
std::optional<std::chrono::nanoseconds> read_grpc_timeout(std::string_view text);

}  // namespace brigade::envoy
