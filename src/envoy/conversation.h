// What a connection of the Envoy port needs of a protocol: bytes in, bytes out.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace brigade::envoy {

class Conversation {
 public:
  // Called when there is output that no receive() made.
  using Answered = std::function<void()>;

  virtual ~Conversation() = default;
  // False: nothing more is read; the connection ends once the output is sent.
  virtual bool receive(std::string_view bytes, base::TimePoint now) = 0;
  // Appends what is to be sent.
  virtual void take_output(std::string& out) = 0;
  // Whether nothing is expected and nothing is to be sent any more.
  [[nodiscard]] virtual bool over() const = 0;
  // Asks the client to go elsewhere with what it has not asked yet.
  virtual void shut_down() = 0;

  // When wake() is due: some answer is late.
  [[nodiscard]] virtual base::TimePoint next_deadline() const = 0;
  // Also now and then: who watches the service's health is told when it has changed.
  virtual void wake(base::TimePoint now) = 0;

  // Whether a request is being decided.
  [[nodiscard]] virtual bool busy() const = 0;
  // Whole requests since the beginning.
  [[nodiscard]] virtual std::size_t requests() const = 0;
  // Memory for the client, in bytes.
  [[nodiscard]] virtual std::size_t held() const = 0;
  // While the port is short of memory, large requests are refused unread. Closing the connection
  // instead would make Envoy let all of its requests pass.
  virtual void set_short_of_memory(bool is_short) = 0;
  // What is received next has waited for so long at least.
  virtual void set_waited(base::Duration /*waited*/) {}
};

}  // namespace brigade::envoy
