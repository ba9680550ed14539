// The stages that a request passes, and what each may say. request_path.cc runs them.
#pragma once

#include <cstdint>

namespace brigade::node {

struct OpenRequest;
struct RequestPart;

// In the order in which a request enters them.
enum class Stage : std::uint8_t { kCeiling, kQueue, kPrice, kTake };

enum class Flow : std::uint8_t {
  kGoOn,     // to the next stage
  kDecided,  // the stage has written the decision
  kLater,    // the stage keeps the request for now
};

}  // namespace brigade::node
