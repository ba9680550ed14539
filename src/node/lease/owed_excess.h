// What settlements of a spread limit have used above their estimates, until this node has borrowed
// it (protocol 6.12). A share cannot be in debt, so what is not found soon is dropped.
#pragma once

#include "base/time.h"
#include "base/tokens.h"

namespace brigade::node {

class SharedLimit;

class OwedExcess {
 public:
  // Returns the part of it that the whole limit seems to have.
  base::Tokens add(SharedLimit& limit, base::Tokens excess, base::Instant now);
  // Takes what the node has, and asks for more. Call it in each turn.
  void pay(SharedLimit& limit, base::Instant now);

 private:
  base::Tokens owed_;
  base::TimePoint until_{};
};

}  // namespace brigade::node
