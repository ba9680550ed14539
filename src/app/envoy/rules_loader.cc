#include "app/envoy/rules_loader.h"

#include <algorithm>
#include <utility>

#include <asio/post.hpp>
#include <spdlog/spdlog.h>

#include "api/config/number_warnings.h"

namespace brigade::app {

RulesLoader::RulesLoader(asio::io_context& io, envoy::RulesOptions options, std::string xds_node,
                         Loaded loaded)
    : io_(io),
      options_(std::move(options)),
      loaded_(std::move(loaded)),
      subscription_(std::move(xds_node), [this](const std::vector<envoy::RulesFile>& files) {
        return load_resources(files);
      }) {}

void RulesLoader::read(const RulesFolder& folder) {
  if (std::exchange(reading_, true)) {
    return;
  }
  asio::post(thread_, [this, folder] {
    load_folder(folder);
    on_loop([this] { reading_ = false; });
  });
}

void RulesLoader::take_response(std::string response, Answered answered) {
  next_response_ = Response{.bytes = std::move(response), .answered = std::move(answered)};
  begin_next_response();
}

void RulesLoader::begin_next_response() {
  if (answering_ || !next_response_) {
    return;
  }
  answering_ = true;
  asio::post(thread_, [this, response = std::move(*next_response_)] {
    on_loop([this, answered = response.answered, answer = subscription_.answer(response.bytes)] {
      answering_ = false;
      answered(answer);
      begin_next_response();
    });
  });
  next_response_.reset();
}

void RulesLoader::discard(std::shared_ptr<const envoy::Rules> rules) {
  asio::post(thread_, [rules = std::move(rules)] {});
}

// ---- on the loader's thread ----

void RulesLoader::load_folder(const RulesFolder& folder) {
  const auto all = read_rules_folder(folder);
  // A stray `config.bak` beside the folder must not leave a node without the folder's rules. Once
  // siblings have been in force, a mistake in them is one like any other.
  const auto alone = folder.siblings && !had_siblings_
                         ? read_rules_folder({.path = folder.path, .siblings = false})
                         : all;
  const bool has_siblings = all ? !alone || alone->size() < all->size() : alone.has_value();
  if ((all || alone) && !remember(all ? *all : *alone)) {
    return;
  }
  LoadedRules loaded = all ? parse(*all) : LoadedRules{.problem = all.error().message};
  had_siblings_ = had_siblings_ || (loaded.rules && has_siblings);
  if (!loaded.rules && has_siblings && alone && !alone->empty()) {
    if (LoadedRules without = parse(*alone); without.rules) {
      without.problem = loaded.problem + "; only the files below " + folder.path + " are read";
      loaded = std::move(without);
    }
  }
  tell(std::move(loaded));
}

base::Status RulesLoader::load_resources(const std::vector<envoy::RulesFile>& files) {
  if (remember(files)) {
    LoadedRules loaded = parse(files);
    verdict_ = loaded.rules ? base::ok() : base::Status(base::Error{loaded.problem});
    if (!loaded.rules) {
      loaded.refused = files;
    }
    tell(std::move(loaded));
  }
  return verdict_;
}

bool RulesLoader::remember(const std::vector<envoy::RulesFile>& files) {
  const auto same = [](const envoy::RulesFile& a, const envoy::RulesFile& b) {
    return a.name == b.name && a.text == b.text;
  };
  if (files_ && std::equal(files.begin(), files.end(), files_->begin(), files_->end(), same)) {
    return false;
  }
  files_ = files;
  return true;
}

LoadedRules RulesLoader::parse(const std::vector<envoy::RulesFile>& files) {
  auto rules = envoy::read_rules(files, options_);
  if (!rules) {
    return {.problem = rules.error().message};
  }
  for (const envoy::RulesFile& file : files) {
    for (const std::string& doubt : api::number_warnings(file.text, file.name)) {
      on_loop([doubt] { spdlog::warn("Envoy's rules: {}", doubt); });
    }
  }
  return {.rules = std::make_shared<const envoy::Rules>(std::move(rules).value()),
          .problem = {},
          .files = files.size()};
}

void RulesLoader::tell(LoadedRules loaded) {
  on_loop([this, loaded = std::move(loaded)] { loaded_(loaded); });
}

void RulesLoader::on_loop(std::function<void()> action) {
  asio::post(io_, [alive = std::weak_ptr<int>(alive_), action = std::move(action)] {
    if (!alive.expired()) {
      action();
    }
  });
}

}  // namespace brigade::app
