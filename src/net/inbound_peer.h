// A connection that another node opened: greets it, then hands on its messages, or its one
// question. Single-threaded.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "net/frame_stream.h"
#include "net/mesh_context.h"
#include "net/peer_acceptor.h"

namespace brigade::net {

class InboundPeer final : public FrameStream::Listener,
                          public std::enable_shared_from_this<InboundPeer> {
 public:
  class Owner {
   public:
    // Somebody says that it is this peer, which is known as claim() from now on. Followed by
    // confirm() or refuse(), or closed after MeshLimits::confirm_patience.
    virtual void inbound_claimed(InboundPeer& inbound) = 0;
    // Whether this node goes on with them; called once per inbound connection, of a lane when it is
    // confirmed.
    virtual std::optional<Refused> inbound_greeted(InboundPeer& inbound,
                                                   const Handshake& theirs) = 0;
    virtual void inbound_message(const InboundPeer& inbound, std::string_view message) = 0;
    // Answered by answer(), now or later.
    virtual void inbound_question(InboundPeer& inbound, std::string_view question) = 0;
    virtual void inbound_closed(InboundPeer& inbound) = 0;

   protected:
    ~Owner() = default;
  };

  InboundPeer(MeshContext& context, asio::ip::tcp::socket socket, Owner& owner);
  ~InboundPeer();
  InboundPeer(const InboundPeer&) = delete;
  InboundPeer& operator=(const InboundPeer&) = delete;

  void start();
  void answer(std::string text);
  void refuse(const Refused& refused);
  void close();
  // It is the peer that it says to be.
  void confirm();

  // Whether a message came within this time.
  [[nodiscard]] bool spoke_within(base::Duration time) const;
  // Who is there; none until this node goes on with them.
  [[nodiscard]] const std::optional<Handshake>& peer() const { return peer_; }
  // Under which key they speak; zero: in the clear. Nothing while that is not agreed on.
  [[nodiscard]] std::optional<secure::KeyId> key() const;
  // Who they say they are.
  [[nodiscard]] const std::optional<Handshake>& claim() const { return claim_; }

  void on_frame(const Frame& frame) override;
  void on_closed(const std::string& reason) override;

 private:
  void opened(std::optional<PeerAcceptor::Accepted> accepted);
  void greeting(const Frame& frame);
  void go_on();

  MeshContext& context_;
  std::shared_ptr<PeerAcceptor> acceptor_;  // until it has a stream
  std::shared_ptr<FrameStream> stream_;
  Owner& owner_;
  std::optional<Handshake> claim_;
  std::optional<Handshake> peer_;
  std::optional<std::chrono::steady_clock::time_point> spoke_;
  bool asked_ = false;
};

}  // namespace brigade::net
