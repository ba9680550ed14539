#include "cli/backup_contents.h"

#include <algorithm>
#include <array>
#include <ctime>

#include "cli/table.h"

namespace brigade::cli {

void BackupContents::add(const node::BackupPage& page) {
  taken_ms_ = taken_ms_ == 0 ? page.taken_ms : taken_ms_;
  limits_ += page.limits.size();
  overrides_ += page.overrides.size();
  ids_ += page.ids.size();
  for (const node::BanRecord& ban : page.bans) {
    bans_ += ban.over ? 0 : 1;
  }
  for (const node::KeyRecord& key : page.keys) {
    own_terms_ += key.declared ? 1 : 0;
    overrides_ += key.by_hand.empty() ? 0 : 1;
  }
  for (const node::SavedBuckets& saved : page.buckets) {
    buckets_ += saved.buckets.keys.size();
  }
  const auto note_windows = [&](const std::string& limit, const auto& saved) {
    for (const node::CountedWindow& window : {saved.present, saved.previous}) {
      if (window.losses > 0 || window.omitted > 0 || window.recovered) {
        inexact_.insert(limit);
      }
    }
  };
  for (const node::SavedUsage& saved : page.usage) {
    note_windows(saved.limit, saved);
  }
  for (const node::SavedCounters& saved : page.counters) {
    buckets_ += saved.keys.size();
    if (std::ranges::any_of(saved.keys, [](const node::KeyCounter& key) {
          return key.counter.purse->advanced + key.counter.purse->previous_advanced >
                 base::Tokens{};
        })) {
      advanced_.insert(saved.table.limit);
    }
    for (std::uint16_t id = 0; id < saved.table.calendars(); ++id) {
      note_windows(saved.table.limit, saved.table.logged(id));
    }
  }
}

std::string BackupContents::warnings() const {
  std::string lines;
  for (const std::string& limit : inexact_) {
    lines += "brigade: " + printable(limit) +
             ": a leader was lost in this window or the last, so the backup may lack keys and "
             "their latest use\n";
  }
  for (const std::string& limit : advanced_) {
    lines += "brigade: " + printable(limit) +
             ": some keys have advances, which the backup counts as spent but not as use\n";
  }
  return lines;
}

std::string BackupContents::text() const {
  const auto count = [](std::uint64_t number, const char* noun) {
    return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
  };
  return count(limits_, "limit") + ", " + count(buckets_, "bucket") + ", " +
         count(own_terms_, "key") + " with own terms, " + count(overrides_, "override") + ", " +
         count(ids_, "request id") + (bans_ > 0 ? ", " + count(bans_, "ban") : "");
}

std::string BackupContents::time_text() const {
  const std::time_t seconds = taken_ms_ / 1000;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T UTC", &utc)};
}

json BackupContents::as_json() const {
  return {{"taken_ms", taken_ms_},
          {"limits", limits_},
          {"buckets", buckets_},
          {"own_terms", own_terms_},
          {"overrides", overrides_},
          {"request_ids", ids_},
          {"bans", bans_}};
}

}  // namespace brigade::cli
