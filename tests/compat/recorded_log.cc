#include "tests/compat/recorded_log.h"

#include <array>
#include <string_view>
#include <utility>
#include <variant>

#include <zlib.h>

#include "base/packed_pairs.h"
#include "base/printable.h"
#include "wire/peer_codec.h"
#include "wire/store_codec.h"

namespace brigade::compat {
namespace {

const wire::StoreCodec kCodec;
constexpr std::string_view kEntry = "entry";
constexpr std::string_view kOutcome = "outcome";
constexpr std::string_view kCalls = "calls";

// `written` is this program's encoding, and `recorded` may be an older one.
bool same_record(const std::optional<std::string>& recorded,
                 const std::optional<std::string>& written) {
  if (recorded == written || !recorded || !written) {
    return recorded == written;
  }
  const auto record = wire::decode_record(*recorded);
  return record && kCodec.encode(*record) == *written;
}

Answer answer_of(node::Outcome outcome) {
  Answer answer;
  for (const node::StrictAnswer& one : outcome.answers) {
    answer.calls += std::to_string(one.call) + (one.costlier ? " costlier;" : ";");
  }
  if (!outcome.reason.empty()) {
    outcome.reason = outcome.is_premature() ? node::Outcome::kPasses : std::string_view("refused");
  }
  node::ProposeReply reply;
  reply.outcome = std::move(outcome);
  answer.outcome = wire::encode(node::PeerMessage(std::move(reply)));
  return answer;
}

// `given` has this program's encoding, and `recorded` may have an older one.
bool same_answer(const Answer& recorded, const Answer& given) {
  if (recorded.outcome.empty()) {
    return true;
  }
  const auto frame = wire::decode_frame(recorded.outcome);
  return frame && wire::encode(std::get<node::PeerMessage>(*frame)) == given.outcome &&
         recorded.calls == given.calls;
}

bool is_page(const std::string& key) {
  return key.starts_with(node::record_key(node::CounterPage()).front());
}

void split_page(const std::string& encoded, Records& counters) {
  const auto page = std::get<node::CounterPage>(wire::decode_record(encoded).value());
  for (const node::KeyCounter& one : page.keys) {
    const node::StateRecord single = node::CounterPage{.limit = page.limit, .keys = {one}};
    counters[node::record_key(single)] =
        one.is_blank() ? std::nullopt : std::optional(kCodec.encode(single));
  }
}

bool restart(node::TokenStore& store, Records stored, const Records& pages) {
  std::erase_if(stored, [](const auto& one) { return is_page(one.first); });
  stored.insert(pages.begin(), pages.end());
  std::vector<node::StateRecord> records;
  for (const auto& [key, value] : stored) {
    if (value && !kCodec.decode(*value, records.emplace_back())) {
      return false;
    }
  }
  return store.restore(records);
}

// Brings `stored` up to date with the entry, and says how what was applied differs from it.
std::string compare(const Entry& entry, const Entry& applied, Records& stored) {
  const Records& written = applied.changes;
  for (const auto& [key, value] : entry.changes) {
    if (!written.contains(key)) {
      return "no longer changes the record " + base::escaped(key);
    }
    stored[key] = value;
  }
  for (const auto& [key, value] : written) {
    if (!same_record(stored[key], value)) {
      const char* const act = !value ? "erases" : stored[key] ? "gives another value to" : "adds";
      return std::string(act) + " the record " + base::escaped(key);
    }
  }
  return same_answer(entry.answer, applied.answer) ? "" : "gets another answer";
}

}  // namespace

base::Result<Log> read_log(const std::string& path) {
  gzFile file = gzopen(path.c_str(), "rb");
  if (file == nullptr) {
    return base::Error{path + " cannot be opened"};
  }
  Log log;
  const auto add = [&](std::string_view name, std::string_view value) {
    if (name == kEntry) {
      log.push_back({.command = std::string(value)});
    } else if (log.empty() || name.empty()) {
      return false;
    } else if (name == kOutcome) {
      log.back().answer.outcome = value;
    } else if (name == kCalls) {
      log.back().answer.calls = value;
    } else {
      log.back().changes[std::string(name.substr(1))] =
          name[0] == '+' ? std::optional(std::string(value)) : std::nullopt;
    }
    return true;
  };
  base::PairReader pairs;
  std::array<char, 4096> part{};
  int size = gzread(file, part.data(), part.size());
  while (size > 0 && pairs.read({part.data(), static_cast<std::size_t>(size)}, add)) {
    size = gzread(file, part.data(), part.size());
  }
  if (gzclose(file) != Z_OK || size != 0 || !pairs.whole()) {
    return base::Error{path + " is damaged"};
  }
  return log;
}

bool write_log(const Log& log, const std::string& path) {
  std::string bytes;
  for (const Entry& entry : log) {
    base::append_pair(bytes, kEntry, entry.command);
    for (const auto& [key, value] : entry.changes) {
      base::append_pair(bytes, (value ? "+" : "-") + key, value.value_or(""));
    }
    base::append_pair(bytes, kOutcome, entry.answer.outcome);
    base::append_pair(bytes, kCalls, entry.answer.calls);
  }
  gzFile file = gzopen(path.c_str(), "wb9x");
  if (file == nullptr) {
    return false;
  }
  const bool written = gzfwrite(bytes.data(), 1, bytes.size(), file) == bytes.size();
  return gzclose(file) == Z_OK && written;
}

std::optional<Entry> apply_entry(node::TokenStore& store, std::uint64_t index,
                                 const std::string& command, Records& pages) {
  Entry entry{.command = command};
  if (command.empty()) {
    store.begin_term();
  } else if (const auto decoded = wire::decode_command(command)) {
    entry.answer = answer_of(store.apply(index, *decoded));
  } else {
    return std::nullopt;
  }
  for (node::RecordWrite& write : store.take_writes(kCodec)) {
    if (is_page(write.key) && write.value) {
      split_page(*write.value, entry.changes);
    }
    (is_page(write.key) ? pages : entry.changes)[write.key] = std::move(write.value);
  }
  return entry;
}

std::string first_difference(const Log& log, const Replay& replay) {
  node::TokenStore store(kShard, kShards, replay.bug);
  Records stored;
  Records pages;
  for (std::size_t index = 1; index <= log.size(); ++index) {
    const Entry& entry = log[index - 1];
    const std::string name = "entry " + std::to_string(index);
    const auto applied = apply_entry(store, index, entry.command, pages);
    if (!applied) {
      return name + " cannot be decoded";
    }
    if (const std::string how = compare(entry, *applied, stored); !how.empty()) {
      const std::size_t type =
          entry.command.empty() ? 0 : wire::decode_command(entry.command)->index();
      std::string text = name;
      text += entry.command.empty() ? " (a new term) "
                                    : " (alternative " + std::to_string(type) + " of Command) ";
      return text + how;
    }
    if (replay.bug == node::Bug::kNone) {
      store.check_invariants();
    }
    if (replay.restart_every > 0 && index % replay.restart_every == 0 &&
        !restart(store, stored, pages)) {
      return "the records after " + name + " cannot be restored";
    }
  }
  return {};
}

}  // namespace brigade::compat
