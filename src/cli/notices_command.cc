// brigade notices (docs/reference/webhooks.md).
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/notice_cursor.h"
#include "cli/notice_delivery.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr base::Duration kAskForNoticesEvery = base::seconds(1);
constexpr const char* kCursorStays = "the cursor stays before the notices that were not printed";

struct NoticeFlags {
  std::shared_ptr<NodeFlags> node;
  std::string limit;
  std::string after;
  std::string cursor_file;
  bool follow = false;
  WebhookFlags post;
};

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
  NoticeReader(const NoticeFlags& flags, NodeAccess access, std::optional<Webhook> webhook,
               NoticeCursor cursor)
      : flags_(flags), access_(std::move(access)), cursor_(std::move(cursor)) {
    if (webhook) {
      delivery_.emplace(
          *std::move(webhook), flags.cursor_file + ".rejected", flags.follow,
          [this](const json& notice, bool accepted) { return finish(notice, accepted); });
    }
  }

  int run() {
    for (bool more = true; more || flags_.follow;) {
      if (!more) {
        std::this_thread::sleep_for(kAskForNoticesEvery);
      }
      more = false;
      if (const std::optional<Outcome> end = read_page(more)) {
        return tell(*end);
      }
      if (const base::Status status = delivery_ ? delivery_->retry() : base::ok(); !status) {
        return tell(failed(status.error().message));
      }
    }
    if (const base::Status status = delivery_ ? delivery_->drain() : base::ok(); !status) {
      return tell(failed(status.error().message));
    }
    if (flags_.cursor_file.empty() && !flags_.node->as_json) {
      tell({.err = "for later notices: --after " + printable(cursor_.next()) + '\n'});
    }
    return is_whole_ ? kOk : kNegative;
  }

 private:
  // Returns the outcome that ends the command, if any.
  std::optional<Outcome> read_page(bool& more) {
    const auto reply =
        http_request(access_.address,
                     {.target = "/v1/notices?limit=" + percent_encoded(flags_.limit) +
                                "&after=" + percent_encoded(cursor_.next()),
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
      // A follower waits for its node to come back, or turns to another of its list.
      if (!flags_.follow || (reply && reply->status < 500)) {
        return got;
      }
      complain(got.err);
      if (auto other = access_by(*flags_.node)) {
        access_ = std::move(other).value();
      }
      return std::nullopt;
    }
    more = flag_at(page, "more");
    const base::Status status = take(page, !more && !flags_.follow);
    return status ? std::nullopt : std::optional(failed(status.error().message));
  }

  base::Status take(const json& page, bool is_last) {
    tell_gaps(page, is_last);
    const std::vector<json>& notices = list_at(page, "notices");
    std::vector<std::string> posted;
    for (const json& notice : notices) {
      const std::string id = text_at(notice, "id");
      if (base::Status status = cursor_.is_finished(id) ? base::ok()
                                : delivery_             ? delivery_->deliver(notice)
                                                        : show(notice);
          !status) {
        return status;
      }
      if (delivery_) {
        posted.push_back(id);
      }
    }
    if (flags_.node->as_json && (is_last || !notices.empty() || flag_at(page, "missed")) &&
        tell({.out = page.dump() + '\n'}) != kOk) {
      return base::Error{kCursorStays};
    }
    return cursor_.add_page(posted, text_at(page, "next"),
                            !flag_at(page, "more") && at(page, "silent_shards").empty());
  }

  [[nodiscard]] base::Status show(const json& notice) const {
    const bool is_shown = flags_.node->as_json || tell({.out = notice_line(notice)}) == kOk;
    return is_shown ? base::ok() : base::Error{kCursorStays};
  }

  base::Status finish(const json& notice, bool accepted) {
    is_whole_ = is_whole_ && accepted;
    const base::Status shown = accepted ? show(notice) : base::ok();
    return shown ? cursor_.finish(text_at(notice, "id")) : shown;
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
  NoticeCursor cursor_;
  std::string complaint_;
  bool is_whole_ = true;
};

int read_notices(const NoticeFlags& flags) {
  auto access = access_by(*flags.node);
  if (!access) {
    return tell(failed(access.error().message));
  }
  std::optional<Webhook> webhook;
  if (!flags.post.url.empty()) {
    auto made = Webhook::of(flags.post, base::milliseconds(milliseconds_of(flags.node->timeout)));
    if (!made) {
      return tell(failed(made.error().message));
    }
    webhook = *made;
  }
  const auto cursor = NoticeCursor::open(flags.cursor_file, flags.after);
  if (!cursor) {
    return tell(failed("--cursor-file: " + cursor.error().message));
  }
  return NoticeReader(flags, *access, std::move(webhook), *cursor).run();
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
      command
          ->add_option("--post", flags->post.url, "deliver each notice to this URL, at least once")
          ->needs(file);
  command->add_option("--post-token-file", flags->post.token_file, "a bearer token for that URL")
      ->needs(post);
  CLI::Option* const secret =
      command
          ->add_option("--post-secret-file", flags->post.secret_file,
                       "sign each notice with this secret, as Standard Webhooks specifies")
          ->needs(post);
  command
      ->add_option("--post-header", flags->post.headers,
                   "a further header, as 'Name: value' or in @FILE; may be repeated")
      ->allow_extra_args(false)
      ->needs(post);
  command->add_option("--post-ca", flags->post.ca, "certificates to trust for that URL")
      ->needs(post);
  for (CLI::Option* const option : {file, post, secret}) {
    option->check(not_empty());
  }
  flags->node = add_node_flags(*command);
  command->callback([flags, &exit_code] { exit_code = read_notices(*flags); });
}

}  // namespace brigade::cli
