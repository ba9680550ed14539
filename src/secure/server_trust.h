// Whose certificates a client accepts.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"

struct ssl_ctx_st;
struct ssl_st;

namespace brigade::secure {

class ServerTrust {
 public:
  // `path`: a file with certificates as PEM; empty: those that this machine trusts.
  static base::Result<ServerTrust> of(const std::string& path);
  // Checks no certificate. Only for a request that has no secret.
  static ServerTrust of_anybody();

  [[nodiscard]] bool checks() const { return checks_; }
  [[nodiscard]] ssl_ctx_st* context() const { return context_.get(); }

 private:
  explicit ServerTrust(std::shared_ptr<ssl_ctx_st> context) : context_(std::move(context)) {}
  std::shared_ptr<ssl_ctx_st> context_;
  bool checks_ = true;
};

// The end of a connection that means the server `host`: a name, or an address.
void expect_server(ssl_st* session, const std::string& host);
// What is wrong with the certificate that the server showed.
struct Distrust {
  std::string problem;  // to follow "the certificate of HOST"; empty when nothing is
  std::string advice;   // to follow that, for the user of a client command
};
// Requires: the handshake is done.
Distrust distrust_of(ssl_st* session);

}  // namespace brigade::secure
