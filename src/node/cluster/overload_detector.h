// Whether this node is too busy to be given more: by its server's CPU, memory, network or stalls,
// or by the time that work waits for its loop (protocol 7.4).
//
// Each sign counts after two samples in a row and ends well below where it began, so that a node
// does not change its word with every sample.
// Source: Zhou et al., Overload Control for Scaling WeChat Microservices (DAGOR), SoCC 2018:
// waiting time, not response time, tells overload; 20 ms of it.
#pragma once

#include "node/types/messages.h"

namespace brigade::node {

class OverloadDetector {
 public:
  // A sample of the last second or so.
  void observe(const LoadReport& load);
  [[nodiscard]] bool pressed() const {
    return cpu_.on || memory_.on || network_.on || stalls_.on || queue_.on;
  }

 private:
  struct HysteresisThreshold {
    bool on = false;
    bool above = false;  // the last sample was
    void observe(double value, double begins, double ends);
  };

  HysteresisThreshold cpu_;
  HysteresisThreshold memory_;
  HysteresisThreshold network_;
  HysteresisThreshold stalls_;
  HysteresisThreshold queue_;
};

}  // namespace brigade::node
