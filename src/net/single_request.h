// One question to an address whose node may be unknown, and its answer. Single-threaded.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "net/frame_stream.h"
#include "net/mesh_context.h"
#include "net/peer_connector.h"

namespace brigade::net {

struct Exchanged {
  Handshake peer;  // who answered
  std::string answer;
};

class SingleRequest final : public FrameStream::Listener,
                            public std::enable_shared_from_this<SingleRequest> {
 public:
  using Done = std::function<void(base::Result<Exchanged>)>;

  enum class Asker : std::uint8_t {
    kMember,
    kOfGuest,  // a member that asks a guest
    kStranger  // names no cluster, so a member of any cluster answers it
  };

  // `done` is called once, never from within begin(); not at all if the exchange is destroyed.
  SingleRequest(MeshContext& context, std::string question, Asker asker, Done done);
  ~SingleRequest();
  SingleRequest(const SingleRequest&) = delete;
  SingleRequest& operator=(const SingleRequest&) = delete;

  void begin(const std::string& address, base::Duration patience);

  // Whether this is the connection that was greeted with this number, to this address.
  [[nodiscard]] bool is(std::uint64_t connection, const std::string& address) const {
    return connection_ == connection && address_ == address;
  }

  void on_frame(const Frame& frame) override;
  void on_closed(const std::string& reason) override;

 private:
  void greet(PeerSocket socket);
  [[nodiscard]] Handshake hello() const;
  [[nodiscard]] bool asks_guest() const { return asker_ == Asker::kOfGuest; }
  void end(base::Result<Exchanged> result);
  void fail(const std::string& reason);
  // Of one that has not greeted as a peer does.
  void fail_unmet(const std::string& reason);

  MeshContext& context_;
  std::string question_;
  Asker asker_;
  Done done_;
  std::string address_;
  std::shared_ptr<PeerConnector> dial_;
  std::shared_ptr<FrameStream> stream_;
  std::optional<Handshake> peer_;
  std::uint64_t connection_ = 0;
  base::Duration patience_{0};
};

}  // namespace brigade::net
