#include "secure/server_trust.h"

#include <array>
#include <cstdlib>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/check.h"
#include "secure/openssl_ptr.h"
#include "secure/tls_session.h"

namespace brigade::secure {
namespace {

std::string address_text(const ASN1_OCTET_STRING* address) {
  const unsigned char* const bytes = ASN1_STRING_get0_data(address);
  const int size = ASN1_STRING_length(address);
  std::string text;
  for (int i = 0; i < size; ++i) {
    if (size == 4) {
      text += (i == 0 ? "" : ".") + std::to_string(bytes[i]);
    } else {
      constexpr std::string_view kHex = "0123456789abcdef";
      text += i > 0 && i % 2 == 0 ? ":" : "";
      text += kHex[bytes[i] >> 4U];
      text += kHex[bytes[i] & 15U];
    }
  }
  return text;
}

// "n1.internal, 10.0.0.1".
std::string names_of(X509* certificate) {
  const OpensslPtr<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::string all;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int kind = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &kind);
    const auto* const text = static_cast<const ASN1_STRING*>(value);
    if (kind == GEN_DNS || kind == GEN_IPADD) {
      all += all.empty() ? "" : ", ";
      all += kind == GEN_IPADD
                 ? address_text(text)
                 : std::string(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                               static_cast<std::size_t>(ASN1_STRING_length(text)));
    }
  }
  return all.empty() ? "no name at all" : all;
}

std::string issuer_of(X509* certificate) {
  std::array<char, 200> text{};
  X509_NAME_oneline(X509_get_issuer_name(certificate), text.data(), text.size());
  return text.data();
}

// OpenSSL looks where the system that built this program keeps its roots, which may be another.
int load_system_roots(SSL_CTX* context) {
  const auto is_set = [](const char* variable) {
    const char* const value = std::getenv(variable);
    return value != nullptr && *value != '\0';
  };
  if (is_set(X509_get_default_cert_file_env()) || is_set(X509_get_default_cert_dir_env())) {
    return SSL_CTX_set_default_verify_paths(context);
  }
  for (const char* bundle : {X509_get_default_cert_file(),
                             "/etc/ssl/certs/ca-certificates.crt",  // Debian, Alpine, Arch
                             "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL
                             "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/certs/ca-bundle.crt",
                             "/etc/ssl/ca-bundle.pem",  // SUSE
                             "/etc/ssl/cert.pem"}) {
    if (SSL_CTX_load_verify_file(context, bundle) == 1) {
      break;
    }
  }
  for (const char* folder : {X509_get_default_cert_dir(), "/etc/ssl/certs", "/etc/pki/tls/certs"}) {
    BRIGADE_CHECK(SSL_CTX_load_verify_dir(context, folder) == 1);  // it is read only when needed
  }
  return 1;
}

}  // namespace

base::Result<ServerTrust> ServerTrust::of(const std::string& path) {
  std::shared_ptr<SSL_CTX> context(new_tls_context(), SSL_CTX_free);
  BRIGADE_CHECK(SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) == 1);
  const int read = path.empty() ? load_system_roots(context.get())
                                : SSL_CTX_load_verify_file(context.get(), path.c_str());
  ERR_clear_error();
  if (read != 1) {
    return base::Error{path +
                       " has no certificate that can be read: expected a file with PEM text, " +
                       "-----BEGIN CERTIFICATE-----"};
  }
  return ServerTrust(std::move(context));
}

ServerTrust ServerTrust::of_anybody() {
  ServerTrust trust(std::shared_ptr<SSL_CTX>(new_tls_context(), SSL_CTX_free));
  trust.checks_ = false;
  return trust;
}

void expect_server(ssl_st* session, const std::string& host) {
  X509_VERIFY_PARAM* const expected = SSL_get0_param(session);
  if (X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) == 1) {
    return;
  }
  BRIGADE_CHECK(X509_VERIFY_PARAM_set1_host(expected, host.data(), host.size()) == 1);
  BRIGADE_CHECK(SSL_set_tlsext_host_name(session, host.c_str()) == 1);
}

Distrust distrust_of(ssl_st* session) {
  const long verdict = SSL_get_verify_result(session);
  const OpensslPtr<X509, X509_free> shown(SSL_get1_peer_certificate(session));
  if (shown == nullptr) {
    return {.problem = "is missing", .advice = {}};
  }
  switch (verdict) {
    case X509_V_OK:
      return {};
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return {.problem = "is for " + names_of(shown.get()),
              .advice = ": use one of these names with --node"};
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return {.problem = std::string("is out of date by this machine's clock: ") +
                         X509_verify_cert_error_string(verdict),
              .advice = {}};
    default:
      return {.problem = "is signed by " + issuer_of(shown.get()) +
                         ", which is not trusted here (" + X509_verify_cert_error_string(verdict) +
                         ")",
              .advice =
                  ": name the file with what to trust by --tls-ca; for nodes with --tls auto "
                  "`brigade keys ca` prints it"};
  }
}

}  // namespace brigade::secure
