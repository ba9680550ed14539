#include "secure/tls_session.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <utility>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "base/check.h"
#include "secure/crypto.h"
#include "secure/server_certificate.h"
#include "secure/server_trust.h"

namespace brigade::secure {
namespace {

constexpr std::string_view kIdentity = "brigade1:";
constexpr std::size_t kPskBytes = 32;

std::optional<KeyId> key_id_of(std::string_view identity) {
  if (!identity.starts_with(kIdentity)) {
    return std::nullopt;
  }
  identity.remove_prefix(kIdentity.size());
  std::uint32_t value = 0;
  std::from_chars(identity.data(), identity.data() + identity.size(), value, 16);
  const KeyId id(value);
  return text(id) == identity ? std::optional(id) : std::nullopt;
}

SSL_SESSION* session_with(SSL* ssl, std::string_view psk) {
  constexpr std::array<unsigned char, 2> kAes128GcmSha256{0x13, 0x01};
  SSL_SESSION* const session = SSL_SESSION_new();
  BRIGADE_CHECK(session != nullptr);
  const bool made =
      SSL_SESSION_set1_master_key(session, reinterpret_cast<const unsigned char*>(psk.data()),
                                  psk.size()) == 1 &&
      SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, kAes128GcmSha256.data())) == 1 &&
      SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1;
  BRIGADE_CHECK(made);
  return session;
}

constexpr std::size_t kSealedAtOnce = std::size_t{64} << 10;
// A client that asks for new keys again and again, and takes no answer, is not heard further.
constexpr std::size_t kMaxUnsent = kSealedAtOnce + (std::size_t{16} << 10);

bool may_go_on(ssize_t moved) {
  return moved < 0 && (errno == EAGAIN || errno == EINTR);
}

// The memory goes with the last byte: most connections are idle.
void drop_front(std::string& bytes, std::size_t count) {
  if (count == bytes.size()) {
    std::string().swap(bytes);
  } else {
    bytes.substr(count).swap(bytes);
  }
}

}  // namespace

// Called by OpenSSL.
struct TlsCallbacks {
  // ---- the socket ----

  static int receive(BIO* bio, char* to, int size) {
    auto& self = *static_cast<TlsSession*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    if (!self.arrived_.empty()) {
      // What OpenSSL opens goes where these bytes are: the rest must leave that place now.
      const std::size_t count = self.arrived_.copy(to, static_cast<std::size_t>(size));
      self.taken_.append(std::exchange(self.arrived_, {}).substr(count));
      return static_cast<int>(count);
    }
    if (!self.taken_.empty()) {
      const std::size_t count = self.taken_.copy(to, static_cast<std::size_t>(size));
      drop_front(self.taken_, count);
      return static_cast<int>(count);
    }
    const ssize_t count = ::recv(self.socket_, to, static_cast<std::size_t>(size), 0);
    if (may_go_on(count)) {
      BIO_set_retry_read(bio);
    }
    return static_cast<int>(count);
  }

  static int send(BIO* bio, const char* from, int size) {
    static_cast<TlsSession*>(BIO_get_data(bio))
        ->unsent_.append(from, static_cast<std::size_t>(size));
    return size;
  }

  static long control(BIO* /*bio*/, int what, long /*number*/, void* /*data*/) {
    return what == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static const BIO_METHOD* socket_methods() {
    static const BIO_METHOD* const kMethods = [] {
      BIO_METHOD* const methods =
          BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket");
      BRIGADE_CHECK(methods != nullptr);
      BIO_meth_set_read(methods, receive);
      BIO_meth_set_write(methods, send);
      BIO_meth_set_ctrl(methods, control);
      return methods;
    }();
    return kMethods;
  }

  // ---- the handshake ----

  static int use(SSL* ssl, const EVP_MD*, const unsigned char** id, std::size_t* size,
                 SSL_SESSION** session) {
    const auto& own = *static_cast<const TlsSession*>(SSL_get_app_data(ssl))->dialled_;
    *id = reinterpret_cast<const unsigned char*>(own.identity.data());
    *size = own.identity.size();
    *session = session_with(ssl, own.psk);
    return 1;
  }

  static int find(SSL* ssl, const unsigned char* identity, std::size_t size,
                  SSL_SESSION** session) {
    auto& self = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
    self.offered_ = key_id_of({reinterpret_cast<const char*>(identity), size});
    const Key* const key = self.offered_ ? self.ring_->find(*self.offered_) : nullptr;
    *session = key == nullptr ? nullptr : session_with(ssl, psk_of(*key));
    return 1;  // without a session the handshake fails: there is no certificate
  }

  static SSL_CTX* make_context() {
    SSL_CTX* const context = new_tls_context();
    const bool set = SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                     SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 &&
                     SSL_CTX_set1_groups_list(context, "X25519") == 1;
    BRIGADE_CHECK(set);
    SSL_CTX_set_psk_use_session_callback(context, use);
    SSL_CTX_set_psk_find_session_callback(context, find);
    return context;
  }
  static SSL_CTX* between_nodes() {
    static SSL_CTX* const kContext = make_context();
    return kContext;
  }
};

ssl_ctx_st* new_tls_context() {
  // What this machine's settings say of OpenSSL is for programs that have no opinion.
  OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
  BRIGADE_CHECK(context != nullptr);
  BRIGADE_CHECK(SSL_CTX_set_num_tickets(context, 0) == 1);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  return context;
}

std::string psk_of(const Key& key) {
  return hkdf(key.secret, {}, "brigade peer tls 1", kPskBytes);
}

bool begins_tls(std::string_view first) {
  return first.size() >= kFirstBytes && first[0] == SSL3_RT_HANDSHAKE &&
         first[1] == SSL3_VERSION_MAJOR && first[2] != 0;
}

void TlsSession::Free::operator()(ssl_st* session) const {
  SSL_free(session);
}

TlsSession::TlsSession(int socket, const Key& key)
    : dialled_(new Dialled{.identity = std::string(kIdentity) + text(key.id), .psk = psk_of(key)}),
      offered_(key.id) {
  attach(socket, TlsCallbacks::between_nodes());
  SSL_set_connect_state(session_.get());
}

TlsSession::TlsSession(int socket, std::shared_ptr<const KeyRing> ring) : ring_(std::move(ring)) {
  attach(socket, TlsCallbacks::between_nodes());
  SSL_set_accept_state(session_.get());
}

TlsSession::TlsSession(int socket, const ServerCertificate& certificate, bool http2)
    : http2_(http2) {
  attach(socket, certificate.context());
  SSL_set_accept_state(session_.get());
}

TlsSession::TlsSession(int socket, const ServerTrust& trust, const std::string& host, bool http2)
    : dialled_(new Dialled), http2_(http2), checks_server_(trust.checks()) {
  attach(socket, trust.context());
  expect_server(session_.get(), host);
  if (http2) {
    constexpr std::array<unsigned char, 3> kOnlyHttp2{2, 'h', '2'};
    BRIGADE_CHECK(SSL_set_alpn_protos(session_.get(), kOnlyHttp2.data(), kOnlyHttp2.size()) == 0);
  }
  SSL_set_connect_state(session_.get());
}

TlsSession::~TlsSession() = default;

void TlsSession::attach(int socket, ssl_ctx_st* context) {
  session_.reset(SSL_new(context));
  BIO* const bio = BIO_new(TlsCallbacks::socket_methods());
  BRIGADE_CHECK(session_ != nullptr && bio != nullptr);
  socket_ = socket;
  SSL_set_app_data(session_.get(), this);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(session_.get(), bio, bio);
}

// Asks OpenSSL's queue of errors last: it costs time, and what others left there would be taken for
// errors of this session.
TlsSession::Result TlsSession::result_of(int returned) const {
  if (returned > 0) {
    return Result::kDone;
  }
  if (SSL_want_read(session_.get()) && BIO_should_retry(SSL_get_rbio(session_.get()))) {
    return Result::kWaitsToRead;
  }
  const bool failed = SSL_get_error(session_.get(), returned) == SSL_ERROR_SSL;
  ERR_clear_error();
  // Whether the connection ended with a word or without one makes no difference: frames have
  // lengths.
  return failed ? Result::kFailed : Result::kClosed;
}

TlsSession::Result TlsSession::flush() {
  if (unsent_.empty()) {
    return Result::kDone;
  }
  const ssize_t count = ::send(socket_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  if (count < 0) {
    return may_go_on(count) ? Result::kWaitsToWrite : Result::kClosed;
  }
  drop_front(unsent_, static_cast<std::size_t>(count));
  return unsent_.empty() ? Result::kDone : Result::kWaitsToWrite;
}

TlsSession::Result TlsSession::handshake() {
  ERR_clear_error();
  const Result result = result_of(SSL_do_handshake(session_.get()));
  const Result sent = flush();
  if (result == Result::kFailed) {
    return result;
  }
  if (sent != Result::kDone) {
    return sent;
  }
  if (result == Result::kDone && checks_server_) {
    const Distrust distrust = distrust_of(session_.get());
    dialled_->distrust = distrust.problem;
    dialled_->advice = distrust.advice;
    if (!distrust.problem.empty()) {
      return Result::kFailed;
    }
  }
  if (result == Result::kDone) {
    // From now on one call to the kernel may bring several records.
    SSL_set_read_ahead(session_.get(), 1);
  }
  return result;
}

TlsSession::Progress TlsSession::read(std::span<char> room, std::size_t taken) {
  const bool stalled = unsent_.size() > kMaxUnsent && flush() != Result::kDone;
  // With nothing at hand OpenSSL asks for bytes before it writes any: they need no copy until then.
  if (stalled || !taken_.empty() || has_pending()) {
    taken_.append(room.data(), taken);
  } else {
    arrived_ = {room.data(), taken};
  }
  if (stalled) {
    return {.result = Result::kWaitsToWrite};
  }
  std::size_t size = 0;
  const int returned = SSL_read_ex(session_.get(), room.data(), room.size(), &size);
  arrived_ = {};  // it has ended, if it did not ask
  const Result result = result_of(returned);
  needs_more_ = result == Result::kWaitsToRead;
  return {.result = result, .bytes = size};
}

bool TlsSession::has_pending() const {
  return !needs_more_ && (!taken_.empty() || SSL_has_pending(session_.get()) == 1);
}

TlsSession::Result TlsSession::seal(std::string_view bytes) {
  Result result = Result::kDone;
  const std::size_t goal = std::min(bytes.size(), kSealedAtOnce);
  while (result == Result::kDone && sealed_ < goal) {
    std::size_t size = 0;
    result = result_of(SSL_write_ex(session_.get(), bytes.data() + sealed_, goal - sealed_, &size));
    sealed_ += size;
  }
  return result;
}

TlsSession::Progress TlsSession::write(std::string_view bytes) {
  Result result = seal(bytes);
  if (result == Result::kDone) {
    result = flush();
  }
  return {.result = result, .bytes = result == Result::kDone ? std::exchange(sealed_, 0) : 0};
}

void TlsSession::finish() {
  SSL_shutdown(session_.get());
  ERR_clear_error();
  flush();
}

}  // namespace brigade::secure
