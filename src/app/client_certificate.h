// The certificate that clients are shown: that of --tls-cert, as its files are now, or one that
// this node makes anew every day from the secret in its keys file. Single-threaded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "api/metrics/decision_metrics.h"
#include "api/socket/client_tls.h"
#include "app/options.h"
#include "app/watched_files.h"
#include "base/result.h"
#include "secure/key_ring.h"

namespace brigade::app {

class ClientCertificate {
 public:
  // Requires: options.tls.enabled(); `io` outlives this, and this outlives its handlers.
  ClientCertificate(asio::io_context& io, const NodeOptions& options);

  base::Status open(const secure::KeyRing& keys);
  void read_again();
  // The keys file has changed.
  void use_keys(const secure::KeyRing& keys);

  // For the ports. Requires: open() succeeded.
  [[nodiscard]] api::ClientTls& tls() { return tls_; }
  [[nodiscard]] std::int64_t ends_at() const { return tls_.certificate->ends_at(); }
  // Null: the node makes it.
  [[nodiscard]] const WatchedFiles* files() const { return files_ ? &*files_ : nullptr; }

 private:
  base::Status take(const secure::PemText& certificate, const secure::PemText& key);
  base::Status make();
  void look_daily();
  void warn_of_end() const;

  asio::steady_timer timer_;
  std::vector<std::string> names_;  // for one that the node makes
  std::string authority_;           // which signs that one
  std::optional<WatchedFiles> files_;
  api::ClientTls tls_;
};

// `certificate`: null when clients speak in the clear.
std::vector<api::SampledFamily> sample(const ClientCertificate* certificate);

}  // namespace brigade::app
