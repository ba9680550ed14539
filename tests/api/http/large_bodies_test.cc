// What may take long to read is not read on the event loop.
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "api/http/http_session.h"
#include "tests/api/scripted_desk.h"

namespace brigade::api::large_bodies_test {

class ThreadedService : public ScriptedService {
 public:
  int jobs = 0;

  bool in_background(const std::function<void()>& work,
                     const std::function<void()>& then) override {
    ++jobs;
    return ScriptedService::in_background(work, then);
  }
};

TEST_CASE("a short limits file with aliases is read in the background, and its keys are reviewed") {
  ThreadedService service;
  HttpSession session(service, service, [] { return 1; });
  const auto put = [&](std::string_view file) {
    std::string body;
    session.handle({.method = "PUT", .path = "/v1/limits", .body = file},
                   [&](HttpResponse response) { body = std::move(response.body); });
    return body;
  };
  const std::string plain =
      put("limits: [{name: a, per: key, rate: 1/s, burst: 1, keys: {10.0.0.0/8: {rate: 0}}}]");
  CHECK(plain.find("warnings") != std::string::npos);
  CHECK(service.jobs == 0);
  CHECK(put("x-k: &k {10.0.0.0/8: {rate: 0}}\n"
            "limits: [{name: a, per: key, rate: 1/s, burst: 1, keys: *k}]") == plain);
  CHECK(service.jobs == 1);
}

}  // namespace brigade::api::large_bodies_test
