#include "app/cluster/keys_file.h"

#include <cstdlib>
#include <utility>

#include <spdlog/spdlog.h>

#include "secure/secret_file.h"

namespace brigade::app {
namespace {

std::string described(const secure::KeyRing& keys) {
  return secure::text(keys.ids()) + (keys.allow_plain ? ", and nodes that speak in the clear" : "");
}

}  // namespace

KeysFile::KeysFile(asio::io_context& io, const std::string& path, bool of_guest)
    : path_(path), of_guest_(of_guest) {
  if (!path.empty()) {
    const WatchedFiles::File file{.flag = "--keys", .path = path};
    file_.emplace(io, std::vector{file},
                  [this, name = file.name()](const WatchedFiles::Texts& texts) {
                    return take(texts.front(), name);
                  });
  }
}

base::Status KeysFile::open() {
  if (file_) {
    return file_->open();
  }
  const char* const content = std::getenv("BRIGADE_KEYS");
  return content == nullptr ? base::ok() : take(content, "BRIGADE_KEYS");
}

void KeysFile::read_again() {
  if (file_) {
    file_->read_again();
  }
}

std::optional<secure::KeyId> KeysFile::coming_key() const {
  const auto file = secure::read_secret_file(path_, path_);
  const auto written = secure::parse_keys(file ? file->text : "", path_);
  if (!written || written->keys.empty() || keys_.find(written->keys.front().id) != nullptr) {
    return std::nullopt;
  }
  return written->keys.front().id;
}

base::Status KeysFile::take(const std::string& text, const std::string& name) {
  auto keys = secure::parse_keys(text, name);
  if (!keys) {
    return keys.error();
  }
  if (keys->is_for_guests() && !of_guest_) {
    return base::Error{name +
                       " is for guests: pass --guest, or the keys file of the storage nodes"};
  }
  if (*keys != keys_) {
    keys_ = std::move(keys).value();
    spdlog::info("keys of this node: {}", described(keys_));
    if (changed_) {
      changed_(keys_);
    }
  }
  return base::ok();
}

}  // namespace brigade::app
