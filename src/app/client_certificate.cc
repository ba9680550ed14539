#include "app/client_certificate.h"

#include <array>
#include <chrono>
#include <ctime>
#include <utility>

#include <spdlog/spdlog.h>

#include "app/own_names.h"
#include "host/clock.h"
#include "secure/own_certificate.h"

namespace brigade::app {
namespace {

constexpr std::chrono::hours kDay(24);
constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kWarnDays = 30;

std::int64_t now_seconds() {
  return host::Clock::wall_ms() / 1000;
}

std::string date_text(std::int64_t seconds) {
  const std::time_t time = seconds;
  std::tm date{};
  std::array<char, 32> text{};
  gmtime_r(&time, &date);
  std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M UTC", &date);
  return text.data();
}

}  // namespace

ClientCertificate::ClientCertificate(asio::io_context& io, const NodeOptions& options)
    : timer_(io),
      names_(own_names(options)),
      tls_(io, options.tls.mode != ClientTlsOptions::Mode::kOptional) {
  if (options.tls.certificate.empty()) {
    return;
  }
  const WatchedFiles::File certificate{
      .flag = "--tls-cert", .path = options.tls.certificate, .secret = false};
  // Envoy Gateway mounts the key with Kubernetes' default mode, which everybody can read.
  const WatchedFiles::File key{
      .flag = "--tls-key", .path = options.tls.key, .secret = !options.is_drop_in};
  files_.emplace(
      io, std::vector{certificate, key},
      [this, names = std::array{certificate.name(), key.name()}](const WatchedFiles::Texts& texts) {
        return take({.text = texts[0], .name = names[0]}, {.text = texts[1], .name = names[1]});
      });
}

base::Status ClientCertificate::open(const secure::KeyRing& keys) {
  authority_ = keys.authority;
  auto status = files_ ? files_->open() : make();
  if (status) {
    look_daily();
  }
  return status;
}

void ClientCertificate::read_again() {
  if (files_) {
    files_->read_again();
  }
}

void ClientCertificate::use_keys(const secure::KeyRing& keys) {
  if (files_ || keys.authority == authority_) {
    return;
  }
  authority_ = keys.authority;
  if (const auto status = make(); !status) {
    spdlog::error("{}; the current certificate stays valid for some weeks", status.error().message);
  }
}

base::Status ClientCertificate::take(const secure::PemText& certificate,
                                     const secure::PemText& key) {
  auto loaded = secure::ServerCertificate::load(certificate, key);
  if (!loaded) {
    return loaded.error();
  }
  tls_.certificate = std::move(loaded).value();
  if (files_) {
    spdlog::info("clients are shown the certificate of {}, which ends on {}", certificate.name,
                 date_text(ends_at()));
    warn_of_end();
  }
  return base::ok();
}

base::Status ClientCertificate::make() {
  if (authority_.empty()) {
    return base::Error{
        "--tls without --tls-cert: nodes make their certificates from the line brigade-ca of the "
        "--keys file, which is not there: `brigade keys new` writes one, with --add into a file "
        "that exists. A guest's file never has it: give a guest --tls-cert, or no --tls"};
  }
  std::vector<std::string> names = own_addresses();
  names.insert(names.end(), names_.begin(), names_.end());
  names.emplace_back("localhost");
  const auto own = secure::make_certificate(authority_, names, now_seconds());
  return take({.text = own.certificate, .name = "its own certificate"},
              {.text = own.key, .name = "its own key"});
}

void ClientCertificate::look_daily() {
  timer_.expires_after(kDay);
  timer_.async_wait([this](std::error_code stopped) {
    if (stopped) {
      return;
    }
    if (files_) {
      warn_of_end();
    } else if (const auto status = make(); !status) {
      spdlog::error("{}", status.error().message);
    }
    look_daily();
  });
}

void ClientCertificate::warn_of_end() const {
  constexpr const char* kWhatToDo = "put a new one at the same place, it is read within 5 s";
  const std::int64_t now = now_seconds();
  const std::int64_t days = (ends_at() - now) / kDaySeconds;
  if (ends_at() <= now) {
    spdlog::error(
        "the certificate of --tls-cert ended on {}, {} days ago (this machine's clock "
        "says {}); {}",
        date_text(ends_at()), -days, date_text(now), kWhatToDo);
  } else if (days < kWarnDays) {
    spdlog::warn("the certificate of --tls-cert ends on {}, in {} days; {}", date_text(ends_at()),
                 days, kWhatToDo);
  }
}

std::vector<api::SampledFamily> sample(const ClientCertificate* certificate) {
  api::SampledFamily ends{.name = "brigade_tls_certificate_expires_seconds",
                          .help = "Time until the certificate for clients expires.",
                          .counter = false,
                          .samples = {}};
  if (certificate != nullptr) {
    ends.samples.push_back(
        {.labels = {}, .value = static_cast<double>(certificate->ends_at() - now_seconds())});
  }
  return {std::move(ends)};
}

}  // namespace brigade::app
