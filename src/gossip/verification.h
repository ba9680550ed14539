// News that its subject is asked about (verifying.cc).
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"
#include "gossip/actions.h"

namespace brigade::gossip {

struct Verification {
  Update update;        // Alive or Left
  ProbeSeq seq;         // of the last ping
  std::string address;  // where that went
  std::uint32_t pings = 0;
  base::TimePoint due;     // when the last question counts as not answered
  bool by_stream = false;  // it came by a stream, and may be asked about by one
  ExchangeId stream;       // that question
};

}  // namespace brigade::gossip
