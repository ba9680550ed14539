#include "cli/terminal.h"

#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <utility>

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

namespace brigade::cli {
namespace {

constexpr std::array<int, 3> kEndings{SIGINT, SIGTERM, SIGHUP};
// Source: xterm's control sequences, "Alternate Screen Buffer" and "DECTCEM".
constexpr std::string_view kOwnScreen = "\x1b[?1049h\x1b[?25l";
constexpr std::string_view kOldScreen = "\x1b[?25h\x1b[?1049l";

volatile std::sig_atomic_t was_interrupted = 0;

void print(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

// Without SA_RESTART: whoever waits for a key goes on.
void handle(int signal, void (*handler)(int)) {
  struct sigaction action{};
  action.sa_handler = handler;
  sigaction(signal, &action, nullptr);
}

winsize window() {
  winsize size{};
  ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
  if (size.ws_col == 0 || size.ws_row == 0) {  // it does not know
    size.ws_col = 80;
    size.ws_row = 24;
  }
  return size;
}

}  // namespace

bool Terminal::is_there() {
  const char* const kind = std::getenv("TERM");
  return isatty(STDOUT_FILENO) == 1 && kind != nullptr && std::string_view(kind) != "dumb";
}

Terminal::Terminal() : has_keys_(tcgetattr(STDIN_FILENO, &before_) == 0) {
  for (const int signal : kEndings) {
    handle(signal, [](int) { was_interrupted = 1; });
  }
  handle(SIGWINCH, [](int) {});
  if (has_keys_) {
    termios now = before_;
    now.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
    now.c_cc[VSUSP] = _POSIX_VDISABLE;  // a stopped program would leave the screen as it is
    now.c_cc[VMIN] = 0;
    now.c_cc[VTIME] = 0;
    tcsetattr(STDIN_FILENO, TCSANOW, &now);
  }
  print(kOwnScreen);
}

Terminal::~Terminal() {
  print(kOldScreen);
  if (has_keys_) {
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
  }
  for (const int signal : kEndings) {
    handle(signal, SIG_DFL);
  }
}

std::size_t Terminal::columns() {
  return window().ws_col;
}
std::size_t Terminal::rows() {
  return window().ws_row;
}

void Terminal::draw(const std::string& lines) {
  std::string out = "\x1b[H\x1b[K";
  for (const char c : lines) {
    // Cleared first: behind a line as wide as the screen the cursor stands on its last character.
    out += c == '\n' ? "\r\n\x1b[K" : std::string(1, c);
  }
  print(out + "\x1b[J");
}

char Terminal::key(base::Duration patience) const {
  pollfd keys{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(patience).count();
  if (poll(&keys, has_keys_ ? 1 : 0, static_cast<int>(ms)) <= 0) {
    return 0;
  }
  std::array<char, 8> bytes{};
  const ssize_t size = read(STDIN_FILENO, bytes.data(), bytes.size());
  if (size <= 0) {
    was_interrupted = 1;  // the terminal is gone
    return 0;
  }
  const std::string_view typed(bytes.data(), static_cast<std::size_t>(size));
  constexpr std::array<std::pair<std::string_view, char>, 6> kMeanings{{{"\x1b[A", 'k'},
                                                                        {"\x1b[B", 'j'},
                                                                        {"\x1bOA", 'k'},
                                                                        {"\x1bOB", 'j'},
                                                                        {"\x1b[5~", 'b'},
                                                                        {"\x1b[6~", ' '}}};
  for (const auto& [sequence, meaning] : kMeanings) {
    if (typed.starts_with(sequence)) {
      return meaning;
    }
  }
  return typed.front() == '\x1b' ? '\0' : typed.front();
}

bool Terminal::interrupted() {
  return was_interrupted != 0;
}

}  // namespace brigade::cli
