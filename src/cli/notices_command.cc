// brigade notices (docs/bills.md).
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "base/value_text.h"
#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/notice_delivery.h"
#include "cli/private_file.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr base::Duration kAskForNoticesEvery = base::seconds(1);
constexpr int kPostTries = 6;  // without --follow
constexpr const char* kCursorStays = "the cursor stays before the notices that were not printed";

struct NoticeFlags {
  std::shared_ptr<NodeFlags> node;
  std::string limit;
  std::string after;
  std::string cursor_file;
  bool follow = false;
  std::string post;
  std::string post_token_file;
  std::string post_ca;
};

base::Result<std::string> first_line_of(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  if (!std::getline(file, line) && !file.eof()) {
    return base::Error{"cannot read " + path};
  }
  return std::string(base::trim_blanks(line));
}

base::Status store_cursor(const std::string& path, const std::string& cursor) {
  PrivateFile file;
  base::Status status = file.open(path);
  status = status ? file.write(cursor + '\n') : status;
  return status ? file.commit() : status;
}

base::Result<NoticeDelivery> delivery_by(const NoticeFlags& flags) {
  auto receiver = parse_receiver(flags.post);
  if (!receiver) {
    return base::Error{"--post: " + receiver.error().message};
  }
  ClientRequest ask;
  if (!flags.post_token_file.empty()) {
    const auto token = first_line_of(flags.post_token_file);
    if (!token || token->empty()) {
      return base::Error{"--post-token-file: expected a file with a token in its first line"};
    }
    ask.token = *token;
  }
  if (receiver->tls) {
    const auto trust = secure::ServerTrust::of(flags.post_ca);
    if (!trust) {
      return base::Error{"--post-ca: " + trust.error().message};
    }
    ask.trust = *trust;
  }
  return NoticeDelivery(*receiver, std::move(ask),
                        base::milliseconds(milliseconds_of(flags.node->timeout)),
                        flags.follow ? 0 : kPostTries);
}

std::string notice_line(const json& notice) {
  const std::string key = text_at(notice, "key");
  const bool has_keys = !text_at(notice, "hash").starts_with("0000000000000000");
  const double used = number_at(notice, "used");
  const double quota = number_at(notice, "quota");
  const double percent = number_at(notice, "percent");
  return utc_text(number_at(notice, "at_ms"), "%F %T UTC") + "  " +
         printable(text_at(notice, "limit")) +
         (!key.empty() ? ", key " + shown_key(key)
          : has_keys   ? ", hash " + printable(text_at(notice, "hash"))
                       : "") +
         ": " +
         (at(notice, "credit") == true ? "credit used up, "
                                       : number_text(percent) + "% reached, ") +
         number_text(used) + " of " + number_text(quota) + " used\n";
}

class NoticeReader {
 public:
  // `flags` must outlive this.
  NoticeReader(const NoticeFlags& flags, NodeAccess access, std::optional<NoticeDelivery> delivery,
               std::string cursor)
      : flags_(flags),
        access_(std::move(access)),
        delivery_(std::move(delivery)),
        cursor_(std::move(cursor)) {}

  int run() {
    for (bool more = true; more || flags_.follow;) {
      if (!more) {
        std::this_thread::sleep_for(kAskForNoticesEvery);
      }
      more = false;
      if (const std::optional<Outcome> end = read_page(more)) {
        return tell(*end);
      }
    }
    if (flags_.cursor_file.empty() && !flags_.node->as_json) {
      tell({.err = "for later notices: --after " + printable(cursor_) + '\n'});
    }
    return is_whole_ ? kOk : kNegative;
  }

 private:
  // Returns the outcome that ends the command, if any.
  std::optional<Outcome> read_page(bool& more) {
    const auto reply =
        http_request(access_.address,
                     {.target = "/v1/notices?limit=" + percent_encoded(flags_.limit) +
                                "&after=" + percent_encoded(cursor_),
                      .body = {},
                      .token = access_.token,
                      .trust = access_.trust},
                     {.answering = base::milliseconds(milliseconds_of(flags_.node->timeout))});
    json page;
    const ApiCall call{.ask = {},
                       .show =
                           [&](const json& answer) {
                             page = answer;
                             return Outcome();
                           },
                       .may_be_negative = false};
    Outcome got = reply ? outcome_of(call, *reply, false) : failed(reply.error().message);
    if (got.exit_code != kOk) {
      // A follower waits for its node to come back.
      if (!flags_.follow || (reply && reply->status < 500)) {
        return got;
      }
      complain(got.err);
      return std::nullopt;
    }
    more = flag_at(page, "more");
    const base::Status status = take(page, !more && !flags_.follow);
    return status ? std::nullopt : std::optional(failed(status.error().message));
  }

  // The cursor moves only when the whole page is shown and delivered.
  base::Status take(const json& page, bool is_last) {
    tell_gaps(page, is_last);
    const std::vector<json>& notices = list_at(page, "notices");
    for (const json& notice : notices) {
      if (base::Status status = delivery_ ? delivery_->deliver(notice) : base::ok(); !status) {
        return status;
      }
      if (!flags_.node->as_json && tell({.out = notice_line(notice)}) != kOk) {
        return base::Error{kCursorStays};
      }
    }
    if (flags_.node->as_json && (is_last || !notices.empty() || flag_at(page, "missed")) &&
        tell({.out = page.dump() + '\n'}) != kOk) {
      return base::Error{kCursorStays};
    }
    const bool has_moved = std::exchange(cursor_, text_at(page, "next")) != text_at(page, "next");
    return has_moved && !flags_.cursor_file.empty() ? store_cursor(flags_.cursor_file, cursor_)
                                                    : base::ok();
  }

  void tell_gaps(const json& page, bool is_last) {
    if (flag_at(page, "missed")) {
      tell(
          failed("some notices were dropped before they were read: `brigade usage --over` lists "
                 "the keys that are near their quota"));
      is_whole_ = false;
    }
    if (flag_at(page, "restarted")) {
      tell(failed("the cursor is of a cluster with other shards, so the notices begin again"));
    }
    const json& silent = at(page, "silent_shards");
    if (silent.empty()) {
      complaint_.clear();
    } else {
      complain(
          failed("the notices of shards " + silent.dump() + " come later: no leader answers").err);
      is_whole_ = is_whole_ && !is_last;
    }
  }

  // Once, for as long as it lasts.
  void complain(const std::string& text) {
    if (std::exchange(complaint_, text) != text) {
      tell({.err = text});
    }
  }

  const NoticeFlags& flags_;
  NodeAccess access_;
  std::optional<NoticeDelivery> delivery_;
  std::string cursor_;
  std::string complaint_;
  bool is_whole_ = true;
};

int read_notices(const NoticeFlags& flags) {
  auto access = access_by(*flags.node);
  if (!access) {
    return tell(failed(access.error().message));
  }
  std::optional<NoticeDelivery> delivery;
  if (!flags.post.empty()) {
    auto made = delivery_by(flags);
    if (!made) {
      return tell(failed(made.error().message));
    }
    delivery = *made;
  }
  std::error_code unknown;
  const bool is_stored = flags.after.empty() && std::filesystem::exists(flags.cursor_file, unknown);
  const auto cursor = is_stored ? first_line_of(flags.cursor_file) : flags.after;
  if (!cursor) {
    return tell(failed("--cursor-file: " + cursor.error().message));
  }
  // It must not turn out to be read-only after the first page is delivered.
  if (PrivateFile probe; !flags.cursor_file.empty()) {
    if (const base::Status status = probe.open(flags.cursor_file); !status) {
      return tell(failed("--cursor-file: " + status.error().message));
    }
  }
  return NoticeReader(flags, *access, std::move(delivery), *cursor).run();
}

}  // namespace

void add_notices_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("notices", "the keys that have reached a part of their quota");
  const auto flags = std::make_shared<NoticeFlags>();
  command->add_option("LIMIT", flags->limit, "only this limit");
  command->add_option("--after", flags->after, "go on from this cursor");
  CLI::Option* const file =
      command->add_option("--cursor-file", flags->cursor_file,
                          "go on from the cursor in this file, and keep it up to date");
  command->add_flag("--follow", flags->follow, "wait for further notices");
  CLI::Option* const post =
      command->add_option("--post", flags->post, "deliver each notice to this URL, at least once")
          ->needs(file);
  command->add_option("--post-token-file", flags->post_token_file, "a bearer token for that URL")
      ->needs(post);
  command->add_option("--post-ca", flags->post_ca, "certificates to trust for that URL")
      ->needs(post);
  for (CLI::Option* const option : {file, post}) {
    option->check(not_empty());
  }
  flags->node = add_node_flags(*command);
  command->callback([flags, &exit_code] { exit_code = read_notices(*flags); });
}

}  // namespace brigade::cli
