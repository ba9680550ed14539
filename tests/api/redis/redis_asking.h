// A Redis client's session at a service that answers what the test says.
#pragma once

#include <string>
#include <utility>

#include "api/redis/redis_session.h"
#include "tests/api/scripted_desk.h"

namespace brigade::api {

struct Asking {
  ScriptedService service;
  std::string info;
  RedisSession session{service, info};

  std::string say(const std::string& line) {
    session.feed(line + "\r\n");
    return std::exchange(session.output(), {});
  }
};

}  // namespace brigade::api
