// brigade backup, brigade restore (docs/operations.md).
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <sstream>
#include <system_error>
#include <thread>
#include <utility>

#include <sys/stat.h>
#include <unistd.h>

#include "cli/backup_contents.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/limit_losses.h"
#include "cli/private_file.h"
#include "cli/progress_line.h"
#include "cli/table.h"
#include "wire/backup_file.h"
#include "wire/store_codec.h"

namespace brigade::cli {
namespace {

// A step returns the outcome that ends the command, or nothing if the command goes on.
using Failure = std::optional<Outcome>;

struct BackupFlags {
  std::shared_ptr<NodeFlags> node;
  std::string file;
  bool check = false;
  bool replace = false;
  bool yes = false;
};

// Sends the many requests of one command to a node.
class BackupClient {
 public:
  BackupClient(NodeAccess access, const NodeFlags& flags)
      : access_(std::move(access)),
        patience_{.answering = base::milliseconds(milliseconds_of(flags.timeout))} {}

  Failure ask(ClientRequest request, std::string& answer) const {
    request.token = access_.token;
    request.trust = access_.trust;
    auto reply = http_request(access_.address, request, patience_);
    if (!reply) {
      return failed(reply.error().message);
    }
    if (reply->status != 200) {
      return outcome_of({}, *reply, false);
    }
    answer = std::move(reply->body);
    return std::nullopt;
  }

 private:
  NodeAccess access_;
  HttpPatience patience_;
};

Outcome contents_outcome(const BackupFlags& flags, const BackupContents& contents,
                         const std::string& sentence) {
  return {.out = (flags.node->as_json ? contents.as_json().dump()
                                      : printable(sentence) + ": " + contents.text()) +
                 '\n',
          .err = contents.warnings()};
}

// ---- backup ----

Failure failure_of(const base::Status& status) {
  return status ? Failure() : failed(status.error().message);
}

// What decides whether one backup may replace another.
struct BackupOutline {
  std::optional<std::uint64_t> seed;  // a cluster keeps its seed, and a restore brings the backup's
  bool has_limits = false;
  bool has_contents = false;

  void add(const node::BackupPage& page) {
    seed = seed.value_or(page.seed);  // only the first page has it
    has_limits = has_limits || !page.limits.empty();
    has_contents = has_contents || page.has_contents();
  }
};

// After the loss of a cluster, a nightly job may run before the restore. The new cluster is then
// empty, or has only the limits of its --limits file, and its backup must not replace the real one.
Failure check_replaceable(const std::string& path, const BackupOutline& fresh) {
  struct stat facts{};
  if (path == "-" || ::stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode) ||
      facts.st_size == 0) {
    return std::nullopt;
  }
  const auto refusal = [&](const std::string& reason) {
    return failed(path + " is not replaced, because it " + reason +
                  ": move it away, or name another file");
  };
  std::ifstream in(path, std::ios::binary);
  if (!in) {
    return refusal("cannot be read");
  }
  wire::BackupReader reader(in);
  BackupOutline old;
  while (!old.has_limits) {
    const auto page = reader.next();
    if (!page) {
      return refusal("is no backup that this program can read");
    }
    if (!page->has_value()) {
      break;
    }
    old.add((*page)->contents);
  }
  if (old.has_contents && old.seed != fresh.seed) {
    return refusal("is the backup of another cluster, and was not restored into this one");
  }
  if (old.has_limits && !fresh.has_limits) {
    return refusal("has limits, and the cluster has none");
  }
  return std::nullopt;
}

Failure copy_pages(const BackupClient& client, PrivateFile& file, BackupContents& contents,
                   BackupOutline& outline) {
  ProgressLine progress;
  wire::BackupWriter writer;
  std::string cursor;
  for (bool first = true; first || !cursor.empty(); first = false) {
    std::string encoded;
    if (auto failure =
            client.ask({.target = "/v1/backup?cursor=" + percent_encoded(cursor)}, encoded)) {
      return failure;
    }
    const auto page = wire::StoreCodec().decode_page(encoded);
    if (!page) {
      return failed("the node's backup cannot be used: " + page.error().message);
    }
    if (first || page->has_contents()) {
      const std::string start = first ? wire::BackupWriter::start() : "";
      if (auto failure = failure_of(file.write(start + writer.page(encoded)))) {
        return failure;
      }
    }
    contents.add(*page);
    outline.add(*page);
    progress.show("backing up shard " + std::to_string(page->shard.value()) + " of " +
                  std::to_string(page->shards) + ": " + contents.text());
    cursor = page->next;
  }
  return failure_of(file.write(writer.end()));
}

Outcome back_up(const BackupFlags& flags) {
  const bool piped = flags.file == "-";
  if (piped && ::isatty(STDOUT_FILENO) != 0) {
    return failed("a backup is binary: redirect the output, or name a file");
  }
  auto access = access_by(*flags.node);
  if (!access) {
    return failed(access.error().message);
  }
  PrivateFile file;
  BackupContents contents;
  BackupOutline outline;
  Failure failure = failure_of(file.open(flags.file));
  if (!failure) {
    failure = copy_pages(BackupClient(std::move(*access), *flags.node), file, contents, outline);
  }
  if (!failure) {
    failure = check_replaceable(flags.file, outline);
  }
  if (!failure) {
    failure = failure_of(file.commit());
  }
  if (failure) {
    return *failure;
  }
  Outcome outcome =
      contents_outcome(flags, contents, piped ? "backed up" : "backed up to " + flags.file);
  if (piped || flags.file == "/dev/stdout") {
    outcome.err.insert(0, std::exchange(outcome.out, {}));
  }
  return outcome;
}

// ---- reading a backup ----

// A backup that can be read more than once.
class BackupInput {
 public:
  using Visit = std::function<Failure(const wire::BackupReader::Page&)>;

  // With `twice`, what comes from a pipe is kept in memory.
  Failure open(const std::string& path, bool twice) {
    const bool piped = path == "-";
    name_ = piped ? "standard input" : path;
    if (piped && ::isatty(STDIN_FILENO) != 0) {
      return failed("a backup is binary: redirect the input, or name a file");
    }
    struct stat facts{};
    if (piped) {
      in_.rdbuf(std::cin.rdbuf());
    } else if (::stat(path.c_str(), &facts) == 0 && S_ISDIR(facts.st_mode)) {
      return failed(name_ + " is a directory, not a backup file");
    } else if (file_.open(path, std::ios::in | std::ios::binary) == nullptr) {
      return failed(name_ + " cannot be read: " + std::generic_category().message(errno));
    }
    if (twice && !S_ISREG(facts.st_mode)) {
      std::string block(std::size_t{1} << 16U, '\0');
      while (in_.read(block.data(), std::ssize(block)).gcount() > 0) {
        copy_.sputn(block.data(), in_.gcount());
      }
      in_.rdbuf(&copy_);
    }
    return std::nullopt;
  }

  // Checks each page, and passes it to `visit`.
  Failure read(const Visit& visit) {
    wire::BackupReader reader(in_);
    while (true) {
      const auto page = reader.next();
      if (!page) {
        Outcome invalid = failed(name_ + " " + page.error().message);
        invalid.exit_code = in_.bad() ? kFailed : kNegative;
        return invalid;
      }
      if (!page->has_value()) {
        return std::nullopt;
      }
      if (auto failure = visit(**page)) {
        return failure;
      }
    }
  }

  void rewind() {
    in_.clear();
    in_.seekg(0);
  }
  [[nodiscard]] const std::string& name() const { return name_; }

 private:
  std::string name_;
  std::filebuf file_;
  std::stringbuf copy_;
  std::istream in_{&file_};
};

Outcome check_backup(const BackupFlags& flags) {
  BackupInput input;
  BackupContents contents;
  Failure failure = input.open(flags.file, false);
  if (!failure) {
    failure = input.read([&](const wire::BackupReader::Page& page) {
      contents.add(page.contents);
      return Failure();
    });
  }
  return failure ? *failure
                 : contents_outcome(flags, contents,
                                    input.name() + " is a whole backup of " + contents.time_text());
}

// ---- restore ----

class Restorer {
 public:
  Restorer(BackupClient client, const BackupFlags& flags)
      : client_(std::move(client)), flags_(flags) {}

  Outcome run(BackupInput& input) {
    Failure failure = input.read([&](const wire::BackupReader::Page& page) {
      first_page_ = pages_++ == 0 ? page.encoded : first_page_;
      contents_.add(page.contents);
      return Failure();
    });
    if (!failure && flags_.replace &&
        agree_to_deletion(*flags_.node, "/v1/limits", erase_) != kOk) {
      return {.exit_code = kNegative};
    }
    if (!failure) {
      failure = send("begin", first_page_);
    }
    if (failure) {
      return *failure;
    }
    number_ = std::to_string(static_cast<std::uint64_t>(number_at(answer_, "number")));
    failure = clear_and_load(input);
    if (failure) {
      failure->err +=
          "brigade: the restore is not finished, and the cluster decides nothing until it is: run "
          "the command again\n";
      return *failure;
    }
    Outcome outcome =
        contents_outcome(flags_, contents_, "restored the backup of " + contents_.time_text());
    outcome.err += warnings_;
    for (const std::string& member : texts_at(answer_, "pending")) {
      outcome.exit_code = kNegative;
      outcome.err += "brigade: " + printable(member) + " does not serve the restored limits yet\n";
    }
    return outcome;
  }

 private:
  Failure send(const std::string& step, const std::string& page) {
    std::string body;
    const std::string query = number_.empty()
                                  ? std::string("replace=") + (flags_.replace ? "true" : "false") +
                                        (erase_ ? "&erase=true" : "")
                                  : "number=" + number_;
    Failure failure = client_.ask({.method = "POST",
                                   .target = "/v1/restore?step=" + step + "&" + query,
                                   .body = page,
                                   .content_type = "application/octet-stream"},
                                  body);
    answer_ = json::parse(body, nullptr, false);
    for (const std::string& skipped : texts_at(answer_, "skipped")) {
      warnings_ += "brigade: not restored: " + printable(skipped) + '\n';
    }
    return failure;
  }

  Failure clear_and_load(BackupInput& input) {
    // Most rounds delete keys. Some only wait for nodes to return their shares.
    constexpr auto kPause = std::chrono::milliseconds(10);
    ProgressLine progress;
    while (!list_at(answer_, "pending").empty()) {
      progress.show("emptying " + std::to_string(list_at(answer_, "pending").size()) + " shards");
      std::this_thread::sleep_for(kPause);
      if (auto failure = send("clear", first_page_)) {
        return failure;
      }
    }
    input.rewind();
    std::uint64_t loaded = 0;
    const Failure failure = input.read([&](const wire::BackupReader::Page& page) {
      progress.show("restoring: " + std::to_string(100 * loaded++ / pages_) + " %");
      return send("load", page.encoded);
    });
    return failure ? failure : send("finish", first_page_);
  }

  BackupClient client_;
  const BackupFlags& flags_;
  bool erase_ = flags_.yes;
  BackupContents contents_;
  std::string first_page_;  // it has the seed
  std::uint64_t pages_ = 0;
  std::string number_;  // empty until the restore has begun
  json answer_;         // to the latest step
  std::string warnings_;
};

Outcome restore_backup(const BackupFlags& flags) {
  auto access = access_by(*flags.node);
  if (!access) {
    return failed(access.error().message);
  }
  BackupInput input;
  if (const Failure failure = input.open(flags.file, true)) {
    return *failure;
  }
  return Restorer(BackupClient(std::move(*access), *flags.node), flags).run(input);
}

}  // namespace

void add_backup_commands(CLI::App& app, int& exit_code) {
  auto saving = std::make_shared<BackupFlags>();
  CLI::App* backup =
      app.add_subcommand("backup", "save limits, overrides and what keys have spent to a file");
  backup->add_option("FILE", saving->file, "the backup file; - is a pipe")->required();
  backup->add_flag("--check", saving->check, "verify FILE instead of writing it; needs no node");
  saving->node = add_node_flags(*backup);
  backup->callback([saving, &exit_code] {
    exit_code = tell(saving->check ? check_backup(*saving) : back_up(*saving));
  });

  auto loading = std::make_shared<BackupFlags>();
  CLI::App* restore = app.add_subcommand("restore", "load a backup file into a new cluster");
  restore->add_option("FILE", loading->file, "the backup file; - is a pipe")->required();
  restore->add_flag("--replace", loading->replace,
                    "first delete the cluster's limits, overrides and spent amounts");
  restore->add_flag("--yes", loading->yes, "agree that --replace erases bills and plans");
  loading->node = add_node_flags(*restore);
  restore->callback([loading, &exit_code] { exit_code = tell(restore_backup(*loading)); });
}

}  // namespace brigade::cli
