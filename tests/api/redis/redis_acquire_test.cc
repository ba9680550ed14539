// What the Redis protocol's door makes of an acquire, and what it says of mistakes.
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "tests/api/redis/redis_asking.h"

namespace brigade::api::redis_acquire_test {

using base::Tokens;
using node::Decision;
using node::Verdict;

std::string answer(const Decision& decision) {
  Asking asking;
  asking.service.next = decision;
  return asking.say("BRIGADE.ACQUIRE api");
}

TEST_CASE("an acquire's options come in any order and any case") {
  Asking asking;
  asking.service.next = Decision{.verdict = Verdict::kAdmitted};
  asking.say("brigade.acquire api reserve COST 2.5 Key ann WAIT 200 ID r-1 PRIORITY bulk");
  REQUIRE(asking.service.asked.size() == 1);
  const ScriptedService::Asked& asked = asking.service.asked.front();
  CHECK(asked.limit == "api");
  CHECK(asked.key == "ann");
  CHECK(asked.cost == Tokens::micro(2'500'000));
  CHECK(asked.wait == base::milliseconds(200));
  CHECK(asked.id == "r-1");
  CHECK(asked.priority == "bulk");
  CHECK(asked.reserve);
}

TEST_CASE("five values: admitted, remaining, milliseconds, source, reservation") {
  CHECK(answer({.verdict = Verdict::kAdmitted, .remaining = Tokens::micro(12'900'000)}) ==
        "*5\r\n:1\r\n:12\r\n:-1\r\n$5\r\nlocal\r\n$-1\r\n");
  CHECK(answer({.verdict = Verdict::kRefused, .retry_after = base::Duration(1'001'001)}) ==
        "*5\r\n:0\r\n:0\r\n:2\r\n$5\r\nlocal\r\n$-1\r\n");
  CHECK(answer({.verdict = Verdict::kNever, .source = node::Source::kHome}) ==
        "*5\r\n:0\r\n:0\r\n:-2\r\n$4\r\nhome\r\n$-1\r\n");
}

TEST_CASE("with REASON the reply has eight values, also when it comes later") {
  Asking asking;
  asking.service.next = Decision{.verdict = Verdict::kNever};
  CHECK(asking.say("BRIGADE.PEEK api reason KEY ann") ==
        "*8\r\n:0\r\n:0\r\n:-2\r\n$5\r\nlocal\r\n$-1\r\n$-1\r\n$-1\r\n$7\r\nblocked\r\n");
  asking.service.next = Decision{.verdict = Verdict::kAdmitted, .wants_report = true};
  CHECK(asking.say("BRIGADE.ACQUIRE api REASON") ==
        "*8\r\n:1\r\n:0\r\n:-1\r\n$5\r\nlocal\r\n$-1\r\n$-1\r\n$6\r\nreport\r\n$-1\r\n");
  asking.service.next.reset();
  CHECK(asking.say("BRIGADE.ACQUIRE api REASON").empty());
  const ScriptedService::Waiting parked = asking.service.parked.at(0);
  parked.receiver->decided(parked.token, {.reason = node::Reason::kBanned});
  CHECK(asking.session.output().ends_with("$-1\r\n$6\r\nbanned\r\n"));
}

TEST_CASE("a charge has a sixth value: what was not charged") {
  CHECK(answer({.verdict = Verdict::kRefused,
                .remaining = Tokens::whole(-5),
                .retry_after = base::seconds(5),
                .overdraft = Tokens::whole(7)}) ==
        "*6\r\n:0\r\n:0\r\n:5000\r\n$5\r\nlocal\r\n$-1\r\n:7\r\n");
  Asking asking;
  asking.service.next = Decision{.verdict = Verdict::kAdmitted};
  asking.say("BRIGADE.ACQUIRE llm COST 9 CHARGE KEY ann");
  REQUIRE(asking.service.asked.size() == 1);
  CHECK(asking.service.asked.front().charge);
  CHECK(asking.say("BRIGADE.ACQUIRE llm CHARGE RESERVE")
            .starts_with("-ERR CHARGE: expected without a wait or a reservation"));
  CHECK(answer({.verdict = Verdict::kChargeUnwanted}).starts_with("-ERR expected no CHARGE: "));
}

TEST_CASE("each wrong option is told, with what was expected, and nobody is asked") {
  Asking asking;
  const auto wrong = [&](const std::string& options) {
    return asking.say("BRIGADE.ACQUIRE api " + options);
  };
  CHECK(wrong("COST -1") ==
        "-ERR COST: expected tokens from 0 to 1.1e12, with at most six decimals\r\n");
  CHECK(wrong("COST 0.1234567").starts_with("-ERR COST: expected tokens"));
  CHECK(wrong("WAITED -1") == "-ERR WAITED: expected whole milliseconds from 0\r\n");
  CHECK(wrong("WAIT 5s") == "-ERR WAIT: expected milliseconds from 0 to 3600000\r\n");
  CHECK(wrong("CSOT 1").starts_with("-ERR unknown option 'CSOT'; expected BRIGADE.ACQUIRE limit"));
  CHECK(wrong("COST 1 KEY") == "-ERR KEY: expected a value after it\r\n");
  CHECK(wrong("COST 1 cost 2") == "-ERR COST is given twice\r\n");
  CHECK(wrong("RESERVE RESERVE") == "-ERR RESERVE is given twice\r\n");
  CHECK(wrong("KEY cost KEY key") == "-ERR KEY is given twice\r\n");
  CHECK(
      asking.say("BRIGADE.PEEK api COST 1 RESERVE") ==
      "-ERR RESERVE is not valid for a peek, which takes nothing; expected BRIGADE.PEEK limit "
      "[KEY k] [SECRET] "
      "[COST n] [PRIORITY c] [REASON] [TERMS] [ROUTE name] [QUEUED ms] [STAMPED ms] [BUSY ms]\r\n");
  CHECK(asking.say("BRIGADE.PEEK api WAIT 5").starts_with("-ERR WAIT is not valid for a peek"));
  CHECK(asking.say("BRIGADE.PEEK").starts_with("-ERR expected BRIGADE.PEEK limit [KEY k]"));
  CHECK(asking.say("BRIGADE.ACQUIRE").starts_with("-ERR expected BRIGADE.ACQUIRE limit [KEY k]"));
  CHECK(asking.service.asked.empty());
  asking.say("BRIGADE.PEEK api KEY cost COST 2");
  REQUIRE(asking.service.asked.size() == 1);
  CHECK(asking.service.asked.front().key == "cost");
}

TEST_CASE("each mistake about key and priority is told apart, and what another node may do") {
  CHECK(answer({.verdict = Verdict::kKeyMissing}).starts_with("-ERR expected KEY: "));
  CHECK(answer({.verdict = Verdict::kKeyUnwanted}).starts_with("-ERR expected no KEY: "));
  CHECK(answer({.verdict = Verdict::kIdUnwanted}).starts_with("-ERR expected no ID: "));
  CHECK(answer({.verdict = Verdict::kUnknownPriority}).starts_with("-ERR the PRIORITY is none of"));
  CHECK(
      answer({.verdict = Verdict::kBadRequest}).starts_with("-ERR expected a cost of at least 0"));
  CHECK(answer({.verdict = Verdict::kUnknownLimit}).starts_with("-ERR no such limit; "));
  CHECK(answer({.verdict = Verdict::kDraining}).starts_with("-UNAVAILABLE this node is drained"));
  CHECK(answer({.verdict = Verdict::kNoRights}).starts_with("-UNAVAILABLE no rights"));
  CHECK(answer({.verdict = Verdict::kTooManyKeys, .retry_after = base::seconds(1)})
            .starts_with("*5\r\n:0\r\n:0\r\n:1000\r\n"));
  CHECK(answer({.verdict = Verdict::kTooManyWaiting}).starts_with("-UNAVAILABLE too many"));
  CHECK(answer({.verdict = Verdict::kUncertain}).starts_with("-UNCERTAIN may have been charged"));
}

TEST_CASE("a client's own words do not end the line that quotes them") {
  Asking asking;
  asking.session.feed("*1\r\n$8\r\nA\r\n+OK\r\n\r\n");
  const std::string said = std::exchange(asking.session.output(), {});
  CHECK(said.starts_with("-ERR unknown command or wrong number of arguments for 'A  +OK  '"));
  CHECK(said.find("\r\n") == said.size() - 2);
}

TEST_CASE(
    "commands of a data store are errors that say what this is, and the server hears of them") {
  Asking asking;
  CHECK(asking.say("PING") == "+PONG\r\n");
  CHECK_FALSE(asking.session.take_met_unknown());
  for (const char* command : {"GET x", "SET x 1", "INCR x", "EVALSHA 1 0"}) {
    const std::string said = asking.say(command);
    CHECK(said.starts_with("-ERR unknown command"));
    CHECK(said.find("a rate limiter and stores no data") != std::string::npos);
    CHECK(asking.session.take_met_unknown());
    CHECK_FALSE(asking.session.take_met_unknown());
  }
}

TEST_CASE("several limits have their own options, and those after EACH") {
  Asking asking;
  asking.service.next =
      Decision{.verdict = Verdict::kAdmitted, .each = {2, Decision{.verdict = Verdict::kAdmitted}}};
  CHECK(asking.say("BRIGADE.ACQUIREALL and KEY each and b RESERVE each COST 2")
            .starts_with("*7\r\n:1\r\n:-1\r\n$-1\r\n$-1\r\n*2\r\n*8\r\n:1\r\n"));
  const auto& asked = asking.service.asked;
  REQUIRE(asked.size() == 2);
  CHECK((asked[0].limit == "and" && asked[0].key == "each" && asked[1].limit == "b"));
  CHECK((asked[0].cost == Tokens::whole(2) && asked[1].cost == Tokens::whole(2)));
  std::string many = "a";
  for (int i = 0; i < 32; ++i) {
    many += " AND a";
  }
  for (const std::string& wrong :
       {std::string(), std::string("a AND"), std::string("a KEY"), std::string("a CHARGE"),
        std::string("a KEY k EACH KEY l"), std::string("a EACH AND b"), many}) {
    CHECK_MESSAGE(asking.say("BRIGADE.ACQUIREALL " + wrong).starts_with("-ERR "), wrong);
  }
  CHECK(asked.size() == 2);
}

}  // namespace brigade::api::redis_acquire_test
