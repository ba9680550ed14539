#include "app/config_flags.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "api/config/input_file.h"
#include "app/config_file.h"
#include "base/did_you_mean.h"
#include "base/printable.h"

namespace brigade::app {
namespace {

constexpr std::size_t kConfigMaxMib = 1;
constexpr std::size_t kConfigMistakesMax = 100;

class ConfigApplier {
 public:
  ConfigApplier(const std::string& path, CLI::App& flags, SettingsReport& report)
      : path_(path), flags_(flags), report_(report) {
    for (const CLI::Option* option : flags.get_options()) {
      names_.insert(names_.end(), option->get_lnames().begin(), option->get_lnames().end());
    }
    std::erase(names_, "help");
  }

  void apply(std::vector<ConfigSetting> settings) {
    for (std::size_t i = 0; i < settings.size() && told_ < kConfigMistakesMax; ++i) {
      ConfigSetting& setting = settings[i];
      if (!std::ranges::contains(names_, setting.name)) {
        unknown(setting);
        continue;
      }
      CLI::Option& option = *flags_.get_option("--" + setting.name);
      // Adjacent lines with one name make a list.
      for (; i + 1 < settings.size() && settings[i + 1].name == setting.name; ++i) {
        const ConfigSetting& next = settings[i + 1];
        if (!is_list(option)) {
          refuse(next, twice(setting, next) + ": keep one");
        } else if (!next.mistake.empty()) {
          refuse(next, next.mistake);
        } else {
          setting.values.insert(setting.values.end(), next.values.begin(), next.values.end());
        }
      }
      const auto [first, fresh] = first_.emplace(setting.name, &setting);
      if (fresh) {
        set(option, setting);
      } else if (first->second->values != setting.values) {
        refuse(setting, twice(*first->second, setting) + ": keep one");
      }
    }
  }

 private:
  static bool is_list(const CLI::Option& option) { return option.get_items_expected_max() > 1; }

  static std::string twice(const ConfigSetting& first, const ConfigSetting& second) {
    return "`" + first.name + "` is set in line " + std::to_string(first.line) + " and in line " +
           std::to_string(second.line);
  }

  [[nodiscard]] std::string place(const ConfigSetting& setting) const {
    return path_ + ":" + std::to_string(setting.line) + ": ";
  }
  void warn(const ConfigSetting& setting, const std::string& what) {
    report_.warnings.push_back(base::escaped(place(setting) + what));
  }
  void refuse(const ConfigSetting& setting, const std::string& what) {
    ++told_;
    report_.mistakes.push_back(base::escaped(place(setting) + what));
  }

  void unknown(const ConfigSetting& setting) {
    refuse(setting, "unknown name `" + base::shortened(setting.name, 60) + "`" +
                        base::did_you_mean(setting.name, names_) +
                        "; expected lines of NAME=VALUE with the names of flags");
  }

  void set(CLI::Option& option, ConfigSetting setting) {
    if (!is_list(option) && setting.values.size() > 1) {
      if (setting.whole.empty()) {
        setting.mistake = setting.name + ": expected one value";
      }
      setting.values = {setting.whole};
    }
    if (!setting.has_value && option.get_expected_min() > 0) {
      setting.doubt =
          "`" + setting.name + "` has no value, and is read as `" + setting.name + "=true`";
    }
    if (!setting.mistake.empty()) {
      refuse(setting, setting.mistake);
      return;
    }
    const std::size_t warned = report_.warnings.size();
    try {
      if (!setting.values.empty()) {
        option.add_result(setting.values)->run_callback();
      }
    } catch (const CLI::ParseError& error) {
      refuse(setting, error.what());
      return;
    }
    for (std::size_t i = warned; i < report_.warnings.size(); ++i) {
      report_.warnings[i].insert(0, place(setting));
    }
    if (!setting.doubt.empty()) {
      warn(setting, setting.doubt);
    }
    report_.places[option.get_name()] = place(setting);
  }

  const std::string& path_;
  CLI::App& flags_;
  SettingsReport& report_;
  std::vector<std::string> names_;
  std::map<std::string, const ConfigSetting*> first_;
  std::size_t told_ = 0;
};

}  // namespace

void apply_config(const std::string& path, CLI::App& flags, SettingsReport& report) {
  auto bytes = api::read_input_file(path, kConfigMaxMib);
  if (!bytes) {
    report.mistakes.push_back("--config " + bytes.error().message);
    return;
  }
  ConfigApplier(path, flags, report).apply(parse_config(*bytes));
}

}  // namespace brigade::app
