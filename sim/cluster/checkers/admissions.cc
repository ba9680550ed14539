#include "sim/cluster/checkers/admissions.h"

namespace brigade::sim {

void Admissions::add(const Bucket& bucket, Tokens cost, TimePoint asked) {
  VirtualQueue& queue = queues_[bucket];
  queue.add(queue.late() ? asked : scene_.now(), cost);
  note_taken(bucket, cost);
}

void Admissions::charged(const Bucket& bucket, Tokens cost, TimePoint asked) {
  add(bucket, cost, asked);
  auto& [at, sum] = charged_now_[bucket];
  sum = (at == scene_.now() ? sum : Tokens{}) + cost;
  at = scene_.now();
}

// Nothing is admitted while a bucket is in debt (protocol 6.12): then V is above the burst.
void Admissions::check_debt(const Bucket& bucket) {
  const bucket::LimitSpec* spec = limits_.find(bucket.limit);
  VirtualQueue& queue = queues_[bucket];
  if (spec == nullptr || !spec->charges || queue.late()) {
    return;
  }
  const auto charged = charged_now_.find(bucket);
  const bool just_now = charged != charged_now_.end() && charged->second.first == scene_.now();
  const Tokens over = queue.level(scene_.now(), spec->rate) - spec->burst -
                      (just_now ? charged->second.second : Tokens{});
  if (over > scene_.rounding()) {
    scene_.fail(bucket.limit + " " + bucket.key + " admitted while it was " +
                std::to_string(over.as_double()) + " tokens in debt");
  }
}

void Admissions::spent(const Bucket& bucket, Tokens cost, TimePoint asked) {
  add(bucket, cost, asked);
  check_debt(bucket);
  windows_.check_admission(bucket, asked);
  lowerings_.spent(bucket, cost);
}

}  // namespace brigade::sim
