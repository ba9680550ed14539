// Quotas whose windows follow time zones (protocol 6.13).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/cluster/world.h"
#include "wire/store_codec.h"

namespace brigade::sim {

// The codec of a program with another tz database. Limits get their zone's rules when they are
// decoded, so this is the only place in which such a program differs.
class OtherZonesCodec final : public node::Codec {
 public:
  enum class Database : std::uint8_t { kDaysBeginLater, kEmpty };

  explicit OtherZonesCodec(Database database) : database_(database) {}

  [[nodiscard]] std::string encode(const node::Command& command) const override {
    return codec_.encode(command);
  }
  [[nodiscard]] bool decode(std::string_view bytes, node::Command& out) const override;
  [[nodiscard]] std::string encode(const node::StateRecord& record) const override {
    return codec_.encode(record);
  }
  [[nodiscard]] bool decode(std::string_view bytes, node::StateRecord& out) const override;
  [[nodiscard]] std::string encode_page(const node::BackupPage& page) const override {
    return codec_.encode_page(page);
  }
  [[nodiscard]] base::Result<node::BackupPage> decode_page(std::string_view bytes) const override {
    return codec_.decode_page(bytes);
  }

 private:
  class LaterDays final : public bucket::ZoneRules {
   public:
    explicit LaterDays(const ZoneRules* rules) : rules_(rules) {}
    [[nodiscard]] std::int64_t day_begins_ms(std::int64_t day) const override;

   private:
    const ZoneRules* rules_;
  };

  void replace_rules(bucket::WindowStart& start) const;

  Database database_;
  wire::StoreCodec codec_;
  mutable std::map<const bucket::ZoneRules*, LaterDays> later_;
};

// For WorldConfig::codecs: the machines have three different tz databases.
class MixedZoneDatabases {
 public:
  [[nodiscard]] std::vector<const node::Codec*> codecs() const { return {&own_, &later_, &empty_}; }

 private:
  wire::StoreCodec own_;
  OtherZonesCodec later_{OtherZonesCodec::Database::kDaysBeginLater};
  OtherZonesCodec empty_{OtherZonesCodec::Database::kEmpty};
};

// A zone whose clocks change around midnight, and a Unix time shortly before they do.
struct ClockChange {
  const char* zone;
  std::int64_t before_ms = 0;
};
ClockChange clock_change(std::uint64_t seed);

// Declares and overloads two daily quotas in UTC. Requires: before the world runs.
void load_zones(World& world, TimePoint begin, Duration lasts);
// Moves one of them to the zone of `change`, and the other to another zone or start day every few
// seconds. Runs the world meanwhile.
void change_zones(World& world, const ClockChange& change, TimePoint begin, Duration lasts);

}  // namespace brigade::sim
