// What the connections of one mesh share: who this node is, its bounds, its counters, its random
// numbers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <asio/io_context.hpp>

#include "base/prng.h"
#include "base/time.h"
#include "net/frame.h"
#include "net/handshake.h"
#include "net/peer_keys.h"
#include "secure/handshake_queue.h"

namespace brigade::net {

struct MeshLimits {
  // Queued towards one peer on one lane; what comes on top is dropped.
  std::size_t urgent_bytes = std::size_t{8} << 20;
  std::size_t bulk_bytes = std::size_t{128} << 20;
  std::size_t frames = 65'536;

  std::size_t unknown_inbounds = 256;  // accepted, who it is not confirmed; the oldest makes room
  std::size_t inbounds = 4096;         // accepted altogether
  std::size_t pending_answers = 32;    // questions that wait for their answer here
  std::size_t question_bytes = std::size_t{2} << 20;

  base::Duration dial_patience = base::seconds(3);
  base::Duration greeting_patience = base::seconds(2);
  // From a peer's greeting until it is known here and has confirmed that it is the one. Less than
  // the peer waits for: it hears why not.
  base::Duration confirm_patience = base::milliseconds(1500);
  base::Duration send_patience = base::seconds(1);  // until the peer's kernel takes what was sent
  base::Duration answer_patience = base::seconds(30);
  base::Duration retry_every = base::milliseconds(500);  // +- 50 %
  // A process of a peer is not replaced by another one before it was silent for so long.
  base::Duration silence = base::seconds(3);
};

// All since the start of the process.
struct MeshCounters {
  std::uint64_t frames_out = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t frames_in = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t dropped_full = 0;  // frames: the queue was at its bound
  std::uint64_t dropped_down = 0;  // frames: no connection
  std::uint64_t dials_failed = 0;
  std::uint64_t refused_here = 0;     // connections that this node refused
  std::uint64_t refused_there = 0;    // connections that another node refused
  std::uint64_t broken = 0;           // connections closed for malformed bytes
  std::uint64_t accept_failures = 0;  // mostly: out of file descriptors
};

// How sure it is that another process has this node's id.
enum class DuplicateEvidence : std::uint8_t {
  kClaimed,   // somebody connected and said so: it may be anybody
  kReported,  // a peer refused this node for the other one's sake
  kMet,       // it answered here and now
};

struct MeshContext {
  asio::io_context& io;
  Handshake self;
  base::Prng rng;
  MeshLimits limits;
  MeshCounters counters;
  std::function<void(const std::string& reason, DuplicateEvidence evidence)>
      duplicate_id;                                           // MeshEvents::duplicate_id
  std::function<void(const std::string& reason)> distrusted;  // MeshEvents::distrusted
  std::shared_ptr<PeerKeys> keys;
  secure::HandshakeQueue handshakes;
  std::function<void(const Handshake&)> called_by_other_cluster = [](const Handshake&) {};

  // What a refusal says of this node itself. No guest may make it doubt its id.
  void heed(const Refused& refused, bool of_guest) const {
    if (refused.code >= Refusal::kNoKeys || refused.code == Refusal::kProtocol ||
        (refused.code == Refusal::kCluster && self.cluster)) {
      distrusted(refused.reason);
    }
    if (!of_guest && (refused.code == Refusal::kSameNode || refused.code == Refusal::kDoubled)) {
      duplicate_id(refused.reason, refused.code == Refusal::kSameNode
                                       ? DuplicateEvidence::kMet
                                       : DuplicateEvidence::kReported);
    }
  }
  [[nodiscard]] Handshake hello(Purpose purpose) const {
    Handshake mine = self;
    mine.purpose = purpose;
    return mine;
  }
};

}  // namespace brigade::net
