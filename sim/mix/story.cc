#include "sim/mix/story.h"

#include <sstream>

namespace brigade::sim::mix {

std::string to_text(const Step& step) {
  std::string text = std::to_string(step.at_ms) + " " + step.verb;
  for (const bool leads : {true, false}) {
    for (const auto& [name, value] : step.fields.all) {
      if (leads == (name == "limit" || name == "key")) {
        text.append(" ").append(name).append(value.empty() ? "" : "=").append(value);
      }
    }
  }
  return text;
}

std::string to_text(const Story& story) {
  std::string text;
  for (const Step& step : story) {
    text += to_text(step) + "\n";
  }
  return text;
}

base::Result<Story> parse_story(std::string_view text) {
  Story story;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines >> std::ws, line);) {
    if (line.starts_with('#')) {
      continue;
    }
    std::istringstream words(line);
    Step step;
    if (!(words >> step.at_ms >> step.verb) ||
        step.at_ms < (story.empty() ? 0 : story.back().at_ms)) {
      return base::Error{line + ": expected a time, not before that of the last step, and a verb"};
    }
    for (std::string word; words >> word;) {
      const std::size_t equals = word.find('=');
      step.fields.set(word.substr(0, equals),
                      equals == std::string::npos ? "" : word.substr(equals + 1));
    }
    story.push_back(std::move(step));
  }
  if (story.empty() || story.front().verb != "cluster") {
    return base::Error{"expected `cluster` as the first step"};
  }
  return story;
}

}  // namespace brigade::sim::mix
