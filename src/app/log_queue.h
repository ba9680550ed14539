// The way from the log to standard error: a bounded queue, and a thread that writes. A reader that
// stops therefore holds up no decision. When the queue is full, its oldest line is dropped.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>

namespace spdlog::sinks {
class sink;
}

namespace brigade::app {

// Starts the thread, and returns the sink that feeds it. What is printed to `stderr` takes the same
// way from now on, and an abort waits for the queue. Requires: this is the only call.
std::shared_ptr<spdlog::sinks::sink> open_log_queue();

// Call before the process ends. Waits until the queue is written, but for 2 s at most.
void await_log();

// Lines that did not fit into the queue, or could not be written.
std::uint64_t dropped_log_lines();

}  // namespace brigade::app
