#include "app/watched_users.h"

#include <utility>

#include <spdlog/spdlog.h>

#include "api/config/users_file.h"
#include "base/key_hash.h"

namespace brigade::app {
namespace {

std::uint32_t hash_of(const access::Users& users) {
  std::uint64_t sum = 0;
  for (const auto& user : users.all()) {
    for (const access::TokenHash& secret : user->secrets) {
      sum +=
          base::hash_key(user->name + std::string(secret.bytes.begin(), secret.bytes.end()), 0).low;
    }
  }
  return static_cast<std::uint32_t>(sum) | 1U;
}

}  // namespace

// The file has no secrets: others may read it. Whoever may write it may do everything.
WatchedUsers::WatchedUsers(asio::io_context& io, std::string path, std::function<void()> changed)
    : path_(std::move(path)),
      changed_(std::move(changed)),
      file_(io, {{.flag = "--users", .path = path_, .secret = false}},
            [this](const WatchedFiles::Texts& texts) { return take(texts.front()); }) {}

base::Status WatchedUsers::take(const std::string& text) {
  auto users = api::read_users(text, path_);
  if (!users) {
    return users.error();
  }
  hash_ = hash_of(*users);
  if (!control_) {
    control_.emplace(std::move(users).value());
    return base::ok();
  }
  spdlog::info("--users {}: {} users are in force now", path_, users->all().size());
  control_->replace(std::move(users).value());
  changed_();
  return base::ok();
}

}  // namespace brigade::app
