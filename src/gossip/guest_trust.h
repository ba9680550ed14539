// What a host believes of guests (protocol 8.11). Any holder of a guest key can speak as any guest,
// so a guest is believed about all of them, and about no host. A guest believes everybody.
#pragma once

#include <map>
#include <optional>

#include "gossip/member_table.h"
#include "gossip/verification.h"

namespace brigade::gossip {

class GuestTrust {
 public:
  // All four must outlive this.
  GuestTrust(const Config& config, const Member& self, const MemberTable& members,
             const std::map<NodeId, Verification>& verifications)
      : config_(config),
        self_(self),
        members_(members),
        verifications_(verifications),
        is_host_(!config.is_guest(self.meta)) {}

  [[nodiscard]] bool is_host() const { return is_host_; }
  // Nullopt: nothing is known of this member.
  [[nodiscard]] std::optional<bool> is_guest(NodeId id) const;
  // An unknown member counts as a guest while a guest is heard.
  [[nodiscard]] bool counts_as_guest(NodeId id) const {
    return is_guest(id).value_or(hears_guest_);
  }
  // Whether this is the record of a guest with the id, the name or the address of a host.
  [[nodiscard]] bool usurps_host(const Alive& alive) const;

  // Begins the handling of a message. False: a guest speaks in the name of a host.
  [[nodiscard]] bool listen_to(NodeId from, bool of_guest);
  void stop_listening() { hears_guest_ = false; }
  // Whether that message may say something about this member, and whether this.
  [[nodiscard]] bool may_speak_of(NodeId id) const { return !hears_guest_ || counts_as_guest(id); }
  [[nodiscard]] bool believes(const Update& update) const;

 private:
  const Config& config_;
  const Member& self_;
  const MemberTable& members_;
  const std::map<NodeId, Verification>& verifications_;
  bool is_host_;
  bool hears_guest_ = false;
};

}  // namespace brigade::gossip
