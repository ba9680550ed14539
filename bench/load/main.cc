// brigade-load: the load generator of bench/run for many keys and several nodes. It prints what it
// measured as one JSON object.
#include <algorithm>
#include <cstdio>
#include <exception>
#include <map>
#include <stdexcept>
#include <string>

#include "generator.h"

namespace brigade::load {
namespace {

constexpr const char* kUsage =
    "usage: brigade-load --port PORT [--port PORT...] --request BYTES [--connections N]\n"
    "         [--pipeline N | --rate PER_SECOND] [--keys N] [--spread uniform|zipf|in-order]\n"
    "         [--seconds S] [--requests N] [--seed N] [--owners-of LIMIT] [--skip KEYS]\n"
    "         [--after BYTES]\n"
    "Each {key} in a request is replaced by a key of 15 bytes, and each {id} by 32 bytes that no\n"
    "other request has. --after follows each pipeline. The servers are on 127.0.0.1.\n";

std::uint64_t count(const std::string& text, std::uint64_t most) {
  const std::uint64_t number = std::stoull(text);
  if (number == 0 || number > most) {
    throw std::out_of_range(text);
  }
  return number;
}

void set(Settings& settings, const std::string& flag, const std::string& value) {
  static const std::map<std::string, Spread> kSpreads{
      {"uniform", Spread::kUniform}, {"zipf", Spread::kZipf}, {"in-order", Spread::kInOrder}};
  constexpr std::uint64_t kMostKeys = 10'000'000'000;  // a key has ten digits
  if (flag == "--port") {
    settings.ports.push_back(static_cast<std::uint16_t>(count(value, 65535)));
  } else if (flag == "--request") {
    settings.request = value;
  } else if (flag == "--after") {
    settings.after = value;
  } else if (flag == "--owners-of") {
    settings.owners_of = value;
  } else if (flag == "--connections") {
    settings.connections = count(value, 10'000);
  } else if (flag == "--pipeline") {
    settings.pipeline = count(value, 1024);
  } else if (flag == "--rate") {
    settings.rate = std::stod(value);
  } else if (flag == "--keys") {
    settings.keys = count(value, kMostKeys);
  } else if (flag == "--skip") {
    settings.skip = std::stoull(value);
  } else if (flag == "--spread") {
    settings.spread = kSpreads.at(value);
  } else if (flag == "--seconds") {
    settings.seconds = std::stod(value);
  } else if (flag == "--requests") {
    settings.requests = count(value, kMostKeys);
  } else if (flag == "--seed") {
    settings.seed = std::stoull(value);
  } else {
    throw std::invalid_argument(flag);
  }
}

Settings parse(const std::vector<std::string>& words) {
  Settings settings;
  for (std::size_t i = 0; i < words.size(); i += 2) {
    try {
      set(settings, words[i], words.at(i + 1));
    } catch (const std::logic_error&) {
      throw std::runtime_error("unknown flag or bad value: " + words[i] + "\n" + kUsage);
    }
  }
  if (settings.ports.empty() || settings.request.empty()) {
    throw std::runtime_error(std::string("--port and --request are required\n") + kUsage);
  }
  return settings;
}

void report(std::vector<Clock::duration> latencies) {
  if (latencies.empty()) {
    throw std::runtime_error("no request was sent");
  }
  const auto quantile_ms = [&latencies](double share) {
    const auto rank = static_cast<double>(latencies.size() - 1) * share;
    const auto at = latencies.begin() + static_cast<std::ptrdiff_t>(rank);
    std::nth_element(latencies.begin(), at, latencies.end());
    return std::chrono::duration<double, std::milli>(*at).count();
  };
  std::printf("{\"answered\": %zu, \"p50_ms\": %.4f, \"p99_ms\": %.4f, \"longest_ms\": %.4f}\n",
              latencies.size(), quantile_ms(0.5), quantile_ms(0.99), quantile_ms(1));
}

}  // namespace
}  // namespace brigade::load

int main(int argc, char** argv) {
  namespace load = brigade::load;
  try {
    load::report(load::Generator(load::parse({argv + 1, argv + argc})).run());
    return 0;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "brigade-load: %s\n", error.what());
    return 1;
  }
}
