// top.
#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <thread>
#include <utility>

#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/terminal.h"
#include "cli/top_figures.h"
#include "cli/top_text.h"

namespace brigade::cli {
namespace {

constexpr base::Duration kReadsEvery = base::seconds(1);
constexpr std::size_t kRatedOver = 5;    // readings
constexpr unsigned kHistoryEvery = 5;    // readings
constexpr std::size_t kNodesToTry = 10;  // in one reading
// Keys wait while a node is asked.
constexpr base::Duration kConnects = base::seconds(1);
constexpr base::Duration kAnswers = base::seconds(3);

// Asks one node; another one as soon as that does not answer.
class ClusterReader {
 public:
  // `all_limits`: else only the busiest are read.
  ClusterReader(NodeAccess access, base::Duration answering, bool all_limits)
      : access_(std::move(access)),
        status_target_(all_limits ? "/v1/status" : "/v1/status?top=100"),
        history_target_(all_limits ? "/v1/history" : "/v1/history?top=500"),
        patience_{.connecting = kConnects, .answering = std::min(answering, kAnswers)} {}

  // What is wrong if no node answered.
  base::Status read() {
    auto status = ask(status_target_);
    for (std::size_t tried = 0; !status && !others_.empty() && tried < kNodesToTry; ++tried) {
      others_.push_back(std::exchange(access_.address, others_.front()));
      others_.pop_front();
      readings_ = 0;  // it has another history
      status = ask(status_target_);
    }
    if (!status) {
      return status.error();
    }
    learn_others(*status);
    statuses_.push_back(std::move(status).value());
    if (statuses_.size() > kRatedOver) {
      statuses_.pop_front();
    }
    if (readings_++ % kHistoryEvery == 0) {
      if (auto history = ask(history_target_)) {
        history_ = std::move(history).value();
      }
    }
    return base::ok();
  }
  // Requires: something was read.
  [[nodiscard]] json figures() const {
    return top_figures(statuses_.front(), statuses_.back(), history_);
  }

 private:
  base::Result<json> ask(const char* target) {
    ClientRequest request{
        .target = target, .body = {}, .token = access_.token, .trust = access_.trust};
    const auto reply = http_request(access_.address, request, patience_);
    if (!reply) {
      return reply.error();
    }
    json answer;
    const Outcome outcome = outcome_of({.ask = {},
                                        .show =
                                            [&answer](const json& body) {
                                              answer = body;
                                              return Outcome();
                                            }},
                                       *reply, false);
    if (outcome.exit_code == kOk) {
      return answer;
    }
    // "brigade: message", and the line's end.
    const std::size_t begin = outcome.err.find(' ') + 1;
    return base::Error{outcome.err.substr(begin, outcome.err.size() - begin - 1)};
  }

  void learn_others(const json& status) {
    others_.clear();
    for (const json& member : list_at(at(status, "cluster"), "members")) {
      const auto address = net::parse_host_port(text_at(at(member, "addresses"), "http"));
      // A guest's address is usually that of its own loopback.
      if (address && *address != access_.address && text_at(member, "state") == "alive" &&
          !flag_at(member, "guest")) {
        others_.push_back(*address);
      }
    }
  }

  NodeAccess access_;
  const char* status_target_;
  const char* history_target_;
  HttpPatience patience_;
  std::deque<net::HostPort> others_;  // nodes, the next one first
  std::deque<json> statuses_;         // oldest first
  json history_;
  unsigned readings_ = 0;
};

std::string screen_text(const std::vector<TopLine>& lines, bool with_bold) {
  std::string text;
  for (const TopLine& line : lines) {
    text += with_bold && line.bold ? "\x1b[1m" + line.text + "\x1b[m" : line.text;
    text += '\n';
  }
  return text;
}

int show_once(ClusterReader& reader, bool as_json) {
  std::this_thread::sleep_for(kReadsEvery);  // rates need two readings
  if (const auto status = reader.read(); !status) {
    return tell(failed(status.error().message));
  }
  const json figures = reader.figures();
  return tell({.exit_code = kOk,
               .out = as_json ? figures.dump(-1, ' ', false, json::error_handler_t::replace) + '\n'
                              : screen_text(top_lines(figures, {}), false),
               .err = {}});
}

// False when it means the end.
bool heed(char key, TopScreen& screen) {
  const std::size_t page = screen.rows / 2;
  switch (key) {
    case 'q':
      return false;
    case 'j':
      ++screen.skipped;
      break;
    case 'k':
      screen.skipped -= std::min<std::size_t>(1, screen.skipped);
      break;
    case ' ':
      screen.skipped += page;
      break;
    case 'b':
      screen.skipped -= std::min(page, screen.skipped);
      break;
    case 'p':
      screen.order = TopOrder::kPressure;
      break;
    case 'o':
      screen.order = TopOrder::kOffered;
      break;
    case 'n':
      screen.order = TopOrder::kName;
      break;
    default:
      break;
  }
  return true;
}

void follow(ClusterReader& reader) {
  const Terminal terminal;
  TopScreen screen;
  std::string problem;
  auto read_at = std::chrono::steady_clock::now() + kReadsEvery;
  while (!Terminal::interrupted()) {
    screen.columns = Terminal::columns();
    screen.rows = std::max<std::size_t>(Terminal::rows(), 2) - 1;  // the last line is for keys
    const json figures = reader.figures();
    screen.skipped = std::min(screen.skipped, list_at(figures, "limits").size());
    const std::string keys = problem.empty() ? "q quit  p/o/n by pressure, offered, name  arrows"
                                             : "no node answers: " + problem;
    auto lines = top_lines(figures, screen);
    lines.resize(screen.rows);
    std::string text = screen_text(lines, true) + keys.substr(0, screen.columns - 1);
    Terminal::draw(text);
    const auto left = read_at - std::chrono::steady_clock::now();
    if (!heed(terminal.key(std::max<base::Duration>(left, base::Duration(0))), screen)) {
      return;
    }
    if (std::chrono::steady_clock::now() >= read_at) {
      const auto status = reader.read();
      problem = status ? "" : status.error().message;
      read_at = std::chrono::steady_clock::now() + kReadsEvery;
    }
  }
}

}  // namespace

void add_top_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("top", "live view of the cluster: health, busiest limits, nodes, events");
  const auto flags = add_node_flags(*command);
  command->get_option("--json")->description("print the figures once, as JSON");
  const auto once = std::make_shared<bool>(false);
  command->add_flag("--once", *once, "print once and exit (the default without a terminal)");
  command->callback([flags, once, &exit_code] {
    auto access = access_by(*flags);
    if (!access) {
      exit_code = tell(failed(access.error().message));
      return;
    }
    ClusterReader reader(std::move(access).value(),
                         base::milliseconds(milliseconds_of(flags->timeout)), flags->as_json);
    if (const auto status = reader.read(); !status) {
      exit_code = tell(failed(status.error().message));
    } else if (*once || flags->as_json || !Terminal::is_there()) {
      exit_code = show_once(reader, flags->as_json);
    } else {
      follow(reader);
      exit_code = kOk;
    }
  });
}

}  // namespace brigade::cli
