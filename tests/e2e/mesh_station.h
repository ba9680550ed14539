// One node's end of a mesh, on real loopback sockets, that notes what it hears.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "net/mesh.h"
#include "net/peer_sockets.h"

namespace brigade::mesh_station {

using namespace brigade::net;

inline constexpr base::ClusterId kCluster{1, 2};
// A connection that times out drops its frames, and a busy machine can stall for seconds.
inline constexpr MeshLimits kPatient{.dial_patience = base::seconds(60),
                                     .greeting_patience = base::seconds(60),
                                     .confirm_patience = base::seconds(50),
                                     .send_patience = base::seconds(60)};

struct Station final : net::MeshEvents {
  explicit Station(asio::io_context& loop, std::uint64_t id, MeshLimits limits = kPatient,
                   std::optional<base::ClusterId> cluster = kCluster, std::uint64_t boot = 1,
                   const std::string& advertised = {})
      : io(loop), self(id) {
    auto sockets = bind_peer_sockets(io, {"127.0.0.1", 0});
    REQUIRE(sockets);
    address = sockets->bound.text();
    limits.retry_every = base::milliseconds(50);
    const Handshake hello{.cluster = cluster,
                          .node = self,
                          .boot = {id, boot},
                          .name = "n" + std::to_string(id),
                          .advertised = advertised.empty() ? address : advertised};
    mesh = std::make_unique<Mesh>(io, MeshOptions{hello, id, limits, keys}, *this);
    mesh->accept_from(std::move(sockets->tcp));
  }

  void received(base::NodeId from, std::string_view frame) override {
    frames.emplace_back(from, frame.size() > 64 ? std::string(1, frame[0]) : std::string(frame));
    bytes += frame.size();
    if (on_frame) {
      on_frame(from, frame);
    }
  }
  void connected(base::NodeId peer) override { up.push_back(peer); }
  void disconnected(base::NodeId, const std::string& reason) override { down.push_back(reason); }
  void asked(const Handshake& from, std::string_view question, Answer answer) override {
    asker = from;
    if (hold_answers) {
      held.push_back(answer);
    } else {
      answer("answer to " + std::string(question));
    }
  }
  void duplicate_id(const std::string& reason, DuplicateEvidence twin) override {
    (twin == DuplicateEvidence::kMet ? twins : broadcasts).push_back(reason);
  }
  void distrusted(const std::string& reason) override { key_problems.push_back(reason); }
  std::optional<std::string> turn_away(const Handshake&) override { return turned; }

  [[nodiscard]] bool was_told(std::string_view part) const {
    return std::any_of(down.begin(), down.end(), [&](const std::string& reason) {
      return reason.find(part) != std::string::npos;
    });
  }

  asio::io_context& io;
  base::NodeId self;
  std::string address;
  std::shared_ptr<PeerKeys> keys = std::make_shared<PeerKeys>();
  std::unique_ptr<Mesh> mesh;
  std::vector<std::pair<base::NodeId, std::string>> frames;
  std::size_t bytes = 0;
  std::vector<base::NodeId> up;
  std::vector<std::string> down;
  std::vector<std::string> twins;       // of this node, for sure
  std::vector<std::string> broadcasts;  // of twins
  std::vector<std::string> key_problems;
  std::optional<Handshake> asker;
  std::optional<std::string> turned;
  bool hold_answers = false;
  std::vector<Answer> held;
  std::function<void(base::NodeId, std::string_view)> on_frame;
};

inline base::NodeId id(std::uint64_t value) {
  return base::NodeId(value);
}

inline void acquaint(Station& a, Station& b) {
  a.mesh->know(b.self, b.address);
  b.mesh->know(a.self, a.address);
}

}  // namespace brigade::mesh_station
