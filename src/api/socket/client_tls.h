// What the client ports of a node share when they speak TLS.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include <asio/io_context.hpp>
#include <asio/post.hpp>

#include "secure/handshake_queue.h"
#include "secure/server_certificate.h"

namespace brigade::api {

struct ClientTls {
  ClientTls(asio::io_context& io, bool is_required)
      : required(is_required),
        handshakes([&io](std::function<void()> soon) { asio::post(io, std::move(soon)); }) {}

  const bool required;  // who speaks in the clear is told so, and refused
  // For the next connection; never null while ports are open.
  std::shared_ptr<const secure::ServerCertificate> certificate;
  secure::HandshakeQueue handshakes;
};

}  // namespace brigade::api
