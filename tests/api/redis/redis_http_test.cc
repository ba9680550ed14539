#include <doctest/doctest.h>

#include "tests/api/redis/redis_asking.h"

namespace brigade::redis_http_test {

using brigade::api::Asking;

TEST_CASE("a browser's request ends the connection before its body is run") {
  for (const char* head : {"POST / HTTP/1.1\r\nHost: localhost:7421\r\n\r\n",
                           "PUT / HTTP/1.1\r\nAccept: */*\r\nHost: localhost:7421\r\n\r\n",
                           "get / HTTP/1.1\r\nhost: localhost:7421\r\n\r\n"}) {
    Asking client;
    client.say(std::string(head) + "BRIGADE.ACQUIRE api COST 700");
    CHECK(client.session.closing());
    CHECK(client.session.met_http());
    CHECK(client.service.asked.empty());
  }
}

}  // namespace brigade::redis_http_test
