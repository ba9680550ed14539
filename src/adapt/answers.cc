#include "adapt/answers.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>
#include <span>
#include <utility>

namespace brigade::adapt {
namespace {

// Requires: 1 to Answers::kRecent answers.
template <typename Figure>
double median(std::span<const Answer> answers, Figure figure) {
  std::array<double, Answers::kRecent> room{};
  const std::span values = std::span(room).first(answers.size());
  std::ranges::transform(answers, values.begin(), figure);
  std::ranges::sort(values);
  return (values[values.size() / 2] + values[(values.size() - 1) / 2]) / 2;
}

Typical typical_of(std::span<const Answer> answers) {
  if (answers.empty()) {
    return {};
  }
  const auto step = [](const Answer& one) { return one.latency / one.ahead; };
  const double middle = median(answers, step);
  return {.count = answers.size(),
          .ahead = median(answers, &Answer::ahead),
          .latency = median(answers, &Answer::latency),
          .mean_latency = std::transform_reduce(answers.begin(), answers.end(), 0.0, std::plus(),
                                                std::mem_fn(&Answer::latency)) /
                          static_cast<double>(answers.size()),
          .quickest = std::ranges::min(answers, {}, &Answer::latency).latency,
          .began = median(answers, &Answer::began),
          .overtook = median(answers, &Answer::overtook),
          .scatter =
              median(answers, [&](const Answer& one) { return std::abs(step(one) / middle - 1); }),
          .cut_short = static_cast<double>(std::ranges::count_if(answers, &Answer::cut_short)) /
                       static_cast<double>(answers.size()),
          .quickest_cut = std::ranges::min(answers, {}, [](const Answer& one) {
                            return std::pair(!one.cut_short, one.latency);
                          }).latency};
}

}  // namespace

double Typical::slope_to(const Typical& other) const {
  return std::log(latency / other.latency) / std::log(ahead / other.ahead);
}

void Answers::add(const Answer& answer) {
  recent_[added_++ % kRecent] = answer;
  const auto level = std::min(static_cast<std::size_t>(2 * std::log2(answer.ahead)), kLevels - 1);
  Answer& oldest = *std::ranges::min_element(levels_[level], {}, &Answer::began);
  oldest = answer.began >= oldest.began ? answer : oldest;
  cut_part_ += ((answer.cut_short ? 1 : 0) - cut_part_) / 16;
  if (answer.cut_short) {
    ++cut_in_a_row_;
    return;
  }
  cut_in_a_row_ = 0;
  served_ = {.began = answer.began,
             .ahead = (served_.ahead + answer.ahead) / 2,
             .latency = (served_.latency + answer.latency) / 2,
             .overtook = (served_.overtook + answer.overtook) / 2};
}

void Answers::forget_quicker(double latency) {
  for (auto& level : levels_) {
    std::ranges::replace_if(
        level, [&](const Answer& one) { return one.latency < latency; }, Answer());
  }
}

bool Answers::are_all_cut_short() const {
  return cut_in_a_row_ >= std::max(6.0, served_.ahead / 4);
}

Typical Answers::newest() const {
  constexpr std::size_t kLeast = 3;
  std::array<Answer, kRecent> chosen;
  std::size_t count = 0;
  double span = 0.25;
  for (; count < std::min(added_, kRecent); ++count) {
    chosen[count] = recent_[(added_ - 1 - count) % kRecent];
    if (count >= kLeast && chosen[0].ended() - chosen[count].ended() > span) {
      break;
    }
    span = std::max(span, chosen[count].latency / 2);
  }
  return typical_of(std::span(chosen).first(count));
}

Typical Answers::since(double time) const {
  std::array<Answer, kRecent> chosen;
  const auto is_later = [&](const Answer& one) { return one.ahead > 0 && one.began > time; };
  return typical_of({chosen.begin(), std::ranges::copy_if(recent_, chosen.begin(), is_later).out});
}

Typical Answers::with_fewer_ahead(const Typical& many) const {
  std::array<Answer, kLevels * kPerLevel> chosen;
  std::size_t count = 0;
  for (const auto& level : levels_) {
    for (const Answer& one : level) {
      const double part = one.ahead / many.ahead;
      if (!one.cut_short && part >= 0.3 && part <= 0.65 &&
          one.latency > 0.5 * part * many.latency) {
        chosen[count++] = one;
      }
    }
  }
  std::ranges::sort(std::span(chosen).first(count), std::greater(), &Answer::began);
  const auto kept = std::clamp<std::size_t>(static_cast<std::size_t>(many.ahead / 2), 3, 12);
  return typical_of(std::span(chosen).first(std::min(count, kept)));
}

}  // namespace brigade::adapt
