#include "envoy/grpc_session.h"

#include <algorithm>
#include <array>
#include <utility>

#include <nghttp2/nghttp2.h>

#include "api/http/http_message.h"
#include "envoy/grpc_framing.h"
#include "envoy/message_cutter.h"

namespace brigade::envoy {
namespace {

// Envoy resets each call that it gives up, by default after 20 ms: to nghttp2, which allows 1000
// and 33 a second, a slow moment would look like an attack (CVE-2023-44487).
constexpr std::uint64_t kResetsAtOnce = 20'000;
constexpr std::uint64_t kResetsPerSecond = 2'000;
// Answers to PING and SETTINGS in one pass: who makes more only keeps the node busy.
constexpr std::size_t kAcksMax = 100;
constexpr std::size_t kHeaderCost = 32;      // RFC 9113, 6.5.2
constexpr std::size_t kKeptOfHeader = 4096;  // no method or token is longer

// What gRPC's `grpc-message` may have without percent encoding.
bool is_plain_in_message(char c) {
  return c >= ' ' && c <= '~' && c != '%';
}

}  // namespace

std::optional<std::chrono::nanoseconds> read_grpc_timeout(std::string_view text) {
  constexpr std::array<std::pair<char, std::int64_t>, 6> kUnits{{{'n', 1},
                                                                 {'u', 1'000},
                                                                 {'m', 1'000'000},
                                                                 {'S', 1'000'000'000},
                                                                 {'M', 60'000'000'000},
                                                                 {'H', 3'600'000'000'000}}};
  if (text.size() < 2 || text.size() > 9) {
    return std::nullopt;
  }
  std::int64_t count = 0;
  for (const char c : text.substr(0, text.size() - 1)) {
    if (c < '0' || c > '9') {
      return std::nullopt;
    }
    count = count * 10 + (c - '0');
  }
  for (const auto& [letter, length] : kUnits) {
    if (text.back() == letter) {
      const std::int64_t most = std::chrono::nanoseconds::max().count() / length;
      return std::chrono::nanoseconds(std::min(count, most) * length);
    }
  }
  return std::nullopt;
}

struct GrpcSession::Stream {
  StreamId id = 0;
  std::string method;
  std::string authorization;
  std::optional<std::chrono::nanoseconds> timeout;
  std::size_t head = 0;
  std::string in;        // of a call with one message
  MessageCutter cutter;  // of one with several
  std::string out;
  std::size_t sent = 0;
  bool is_grpc = false;
  bool called = false;
  bool streams = false;  // it sends several messages
  bool submitted = false;
  bool finished = false;
  GrpcStatus status = GrpcStatus::kOk;
  std::string text;

  [[nodiscard]] std::size_t held() const {
    return in.size() + cutter.held() + out.size() + method.size() + authorization.size();
  }
};

// How nghttp2 calls back. Nothing here throws: its frames are C.
struct GrpcSession::Callbacks {
  static GrpcSession& self(void* session) { return *static_cast<GrpcSession*>(session); }

  static int begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* data) {
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      self(data).streams_[frame->hd.stream_id].id = frame->hd.stream_id;
    }
    return 0;
  }

  static int header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                    std::uint8_t, void* data) {
    Stream* const stream = self(data).find(frame->hd.stream_id);
    if (stream == nullptr) {
      return 0;
    }
    stream->head += name_size + value_size + kHeaderCost;
    if (stream->head > self(data).limits_.head) {
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;  // resets the stream
    }
    const std::string_view key = http2_text(name, name_size);
    value_size = std::min(value_size, kKeptOfHeader);
    const std::size_t before = stream->held();
    if (key == ":path") {
      stream->method = http2_text(value, value_size);
    } else if (key == "content-type") {
      stream->is_grpc = http2_text(value, value_size).starts_with("application/grpc");
    } else if (key == "authorization") {
      stream->authorization = http2_text(value, value_size);
    } else if (key == "grpc-timeout") {
      stream->timeout = read_grpc_timeout(http2_text(value, value_size));
    }
    self(data).held_ += stream->held() - before;
    return 0;
  }

  // Skipped: nghttp2 would reset the stream.
  static int invalid_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t*,
                            std::size_t, const std::uint8_t*, std::size_t, std::uint8_t, void*) {
    return 0;
  }

  static int data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                  std::size_t size, void* data) {
    Stream* const stream = self(data).find(id);
    if (stream != nullptr && stream->streams && !stream->finished) {
      self(data).take_messages(*stream, http2_text(bytes, size));
    } else if (stream != nullptr && !stream->called) {
      self(data).take_data(*stream, http2_text(bytes, size));
    }
    return 0;
  }

  static int frame(nghttp2_session*, const nghttp2_frame* frame, void* data) {
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      if (Stream* const begun = self(data).find(frame->hd.stream_id)) {
        self(data).begin(*begun);
      }
    }
    if (frame->hd.type == NGHTTP2_RST_STREAM) {
      self(data).calls_.cancelled(frame->hd.stream_id);
    }
    const bool ends = (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
                      (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (Stream* const stream = ends ? self(data).find(frame->hd.stream_id) : nullptr) {
      self(data).complete(*stream);
    }
    return 0;
  }

  static int closed(nghttp2_session*, std::int32_t id, std::uint32_t, void* data) {
    GrpcSession& session = self(data);
    if (const auto found = session.streams_.find(id); found != session.streams_.end()) {
      const bool called = found->second.called;
      session.held_ -= found->second.held();
      session.streams_.erase(found);
      if (called) {
        session.calls_.ended(id);
      }
    }
    return 0;
  }

  static ssize_t read(nghttp2_session* session, std::int32_t id, std::uint8_t* out,
                      std::size_t room, std::uint32_t* flags, nghttp2_data_source*, void* data) {
    Stream* const stream = self(data).find(id);
    if (stream == nullptr) {
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    const std::size_t size = std::min(room, stream->out.size() - stream->sent);
    std::copy_n(stream->out.data() + stream->sent, size, out);
    stream->sent += size;
    if (stream->sent < stream->out.size()) {
      return static_cast<ssize_t>(size);
    }
    self(data).held_ -= stream->out.size();
    stream->out.clear();
    stream->sent = 0;
    if (stream->finished) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const std::string status = std::to_string(static_cast<int>(stream->status));
      const nghttp2_nv trailer = http2_field("grpc-status", status);
      nghttp2_submit_trailer(session, id, &trailer, 1);
    } else if (size == 0) {
      return NGHTTP2_ERR_DEFERRED;  // until more is sent
    }
    return static_cast<ssize_t>(size);
  }

  static nghttp2_session_callbacks* make() {
    nghttp2_session_callbacks* all = nullptr;
    nghttp2_session_callbacks_new(&all);
    nghttp2_session_callbacks_set_on_begin_headers_callback(all, begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(all, header);
    nghttp2_session_callbacks_set_on_invalid_header_callback(all, invalid_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(all, data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(all, frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(all, closed);
    return all;
  }
};

GrpcSession::GrpcSession(Calls& calls, const GrpcLimits& limits)
    : calls_(calls), limits_(limits), trimmer_([this](std::string_view bytes) {
        const auto* const data = reinterpret_cast<const std::uint8_t*>(bytes.data());
        return nghttp2_session_mem_recv(session_, data, bytes.size()) >= 0;
      }) {
  nghttp2_session_callbacks* const callbacks = Callbacks::make();
  nghttp2_option* options = nullptr;
  nghttp2_option_new(&options);
  nghttp2_option_set_no_closed_streams(options, 1);
  nghttp2_option_set_stream_reset_rate_limit(options, kResetsAtOnce, kResetsPerSecond);
  nghttp2_option_set_max_outbound_ack(options, kAcksMax);
  nghttp2_session_server_new2(&session_, callbacks, this, options);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  // No SETTINGS_MAX_HEADER_LIST_SIZE: a client that obeys it would fail the call by itself.
  const nghttp2_settings_entry streams{.settings_id = NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                                       .value = limits.streams};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &streams, 1);
  // Many small calls share a connection: its window must not be what they wait for.
  constexpr std::int32_t kWindow = 1 << 20;
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindow);
}

GrpcSession::~GrpcSession() {
  streams_.clear();  // nobody is told
  nghttp2_session_del(session_);
}

GrpcSession::Stream* GrpcSession::find(StreamId stream) {
  const auto found = streams_.find(stream);
  return found == streams_.end() ? nullptr : &found->second;
}

bool GrpcSession::receive(std::string_view bytes) {
  return trimmer_.receive(bytes);
}

// The call may be answered, but not ended, before this returns.
void GrpcSession::call(const Stream& stream, std::string_view message, bool too_large) {
  calls_.called({.stream = stream.id,
                 .method = stream.method,
                 .message = message,
                 .authorization = stream.authorization,
                 .timeout = stream.timeout,
                 .too_large = too_large});
}

void GrpcSession::take_data(Stream& stream, std::string_view bytes) {
  const bool had_prefix = stream.in.size() >= kGrpcPrefix;
  stream.in += bytes;
  held_ += bytes.size();
  if (stream.in.size() < kGrpcPrefix) {
    return;
  }
  const std::size_t size = read_grpc_prefix(stream.in).size;
  const bool whole = stream.in.size() >= kGrpcPrefix + size;
  if (stream.in.size() > kGrpcPrefix + size) {
    complete(stream);  // with an error
  } else if (size > limits_.message || (short_of_memory_ && size > limits_.small && !whole)) {
    // At once, so that the answer is in time however long the rest takes.
    stream.called = true;
    held_ -= stream.in.size();
    std::string().swap(stream.in);
    call(stream, {}, true);
  } else if (!had_prefix && size > NGHTTP2_INITIAL_WINDOW_SIZE - kGrpcPrefix) {
    // One round trip for the rest, not one for each 32 KiB.
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, stream.id,
                                          static_cast<std::int32_t>(kGrpcPrefix + size));
  }
}

void GrpcSession::take_messages(Stream& stream, std::string_view bytes) {
  using Kind = MessageCutter::Piece::Kind;
  held_ -= stream.cutter.held();
  stream.cutter.add(bytes);
  for (auto piece = stream.cutter.next(); piece.kind != Kind::kNone; piece = stream.cutter.next()) {
    if (piece.kind == Kind::kCompressed) {
      finish(stream.id, GrpcStatus::kUnimplemented, "compressed messages are not supported");
    } else if (piece.kind == Kind::kMalformed) {
      finish(stream.id, GrpcStatus::kInvalidArgument, "expected a protobuf message");
    } else {
      call(stream, piece.bytes, piece.kind == Kind::kSkipped);
    }
    if (stream.finished) {
      stream.cutter = {};
    }
  }
  held_ += stream.cutter.held();
}

void GrpcSession::begin(Stream& stream) {
  stream.streams = stream.called = calls_.streams(stream.method);
  if (!stream.is_grpc) {
    // As gRPC's protocol says it. A health check must not take 200 for a yes.
    stream.finished = stream.called = true;
    const nghttp2_nv status = http2_field(":status", "415");
    nghttp2_submit_response(session_, stream.id, &status, 1, nullptr);
  } else if (!calls_.knows(stream.method)) {
    stream.called = true;
    finish(stream.id, GrpcStatus::kUnimplemented, "no such method");
  }
}

void GrpcSession::complete(Stream& stream) {
  if (stream.finished) {
    return;
  }
  const StreamId id = stream.id;
  if (stream.streams) {
    finish(id);
    return;
  }
  if (std::exchange(stream.called, true)) {
    return;
  }
  if (stream.in.size() < kGrpcPrefix) {
    finish(id, GrpcStatus::kInternal, "expected a message");
    return;
  }
  const GrpcPrefix prefix = read_grpc_prefix(stream.in);
  if (prefix.compressed) {
    finish(id, GrpcStatus::kUnimplemented, "compressed messages are not supported");
  } else if (prefix.size != stream.in.size() - kGrpcPrefix) {
    finish(id, GrpcStatus::kInternal, "expected one message and its length");
  } else {
    call(stream, std::string_view(stream.in).substr(kGrpcPrefix), false);
  }
  held_ -= stream.in.size();
  std::string().swap(stream.in);
}

void GrpcSession::submit(Stream& stream) {
  if (std::exchange(stream.submitted, true)) {
    nghttp2_session_resume_data(session_, stream.id);
    return;
  }
  const std::string status = std::to_string(static_cast<int>(stream.status));
  const std::string message = api::percent_encoded(stream.text, is_plain_in_message);
  std::array<nghttp2_nv, 4> head{
      http2_field(":status", "200"), http2_field("content-type", "application/grpc"),
      http2_field("grpc-status", status), http2_field("grpc-message", message)};
  if (stream.finished && stream.out.empty()) {
    nghttp2_submit_response(session_, stream.id, head.data(), message.empty() ? 3 : 4, nullptr);
    return;
  }
  const nghttp2_data_provider body{.source = {}, .read_callback = Callbacks::read};
  nghttp2_submit_response(session_, stream.id, head.data(), 2, &body);
}

void GrpcSession::send(StreamId id, std::string_view message) {
  Stream* const stream = find(id);
  if (stream == nullptr || stream->finished) {
    return;
  }
  const std::size_t before = stream->out.size();
  append_grpc_message(stream->out, message);
  held_ += stream->out.size() - before;
  submit(*stream);
}

void GrpcSession::finish(StreamId id, GrpcStatus status, std::string_view text) {
  Stream* const stream = find(id);
  if (stream == nullptr || std::exchange(stream->finished, true)) {
    return;
  }
  stream->status = status;
  stream->text = text;
  submit(*stream);
}

bool GrpcSession::unsent(StreamId id) const {
  const auto stream = streams_.find(id);
  return stream != streams_.end() && !stream->second.out.empty();
}

void GrpcSession::reset(StreamId id) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
}

void GrpcSession::shut_down() {
  nghttp2_submit_shutdown_notice(session_);
}

void GrpcSession::take_output(std::string& out) {
  const std::size_t begin = out.size();
  const std::uint8_t* bytes = nullptr;
  while (out.size() - begin < limits_.unsent) {
    const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
    if (size <= 0) {
      return;
    }
    out.append(http2_text(bytes, static_cast<std::size_t>(size)));
  }
}

bool GrpcSession::over() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

}  // namespace brigade::envoy
