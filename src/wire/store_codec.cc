#include "wire/store_codec.h"

#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "schema/backup.capnp.h"
#include "schema/commands.capnp.h"
#include "schema/records.capnp.h"
#include "wire/backup_fields.h"

namespace brigade::wire {
namespace {

// The message of a limit's bucket records. They come by the thousand and differ only in numbers, so
// the message is built once and the numbers are overwritten.
template <class Record>
class BucketMessage {
 public:
  explicit BucketMessage(const node::BucketRecord& first)
      : limit_(first.id.limit), record_(init(message_.initRoot<schema::StateRecord>())) {
    fields(writing(record_), first);
    id_ = record_.getId();
  }

  [[nodiscard]] const std::string& limit() const { return limit_; }
  // Requires: the record is of this limit.
  std::string encode(const node::BucketRecord& record) {
    id_.setKeyHigh(record.id.key.high);
    id_.setKeyLow(record.id.key.low);
    balance_fields(writing(record_), record);
    return to_bytes(message_, Packing::kPacked);
  }

 private:
  static constexpr unsigned kWords = 64;  // enough for the longest name of a limit

  static typename Record::Builder init(schema::StateRecord::Builder root) {
    if constexpr (std::is_same_v<Record, schema::BucketRecord>) {
      return root.initBucket();
    } else {
      return root.initCountedBucket();
    }
  }

  std::string limit_;
  capnp::MallocMessageBuilder message_{kWords};
  typename Record::Builder record_;
  schema::LedgerId::Builder id_{nullptr};
};

template <class Record>
std::string encode_bucket(const node::BucketRecord& bucket) {
  thread_local std::optional<BucketMessage<Record>> last;
  if (!last || last->limit() != bucket.id.limit) {
    last.emplace(bucket);
  }
  return last->encode(bucket);
}

}  // namespace

std::string StoreCodec::encode(const node::Command& command) const {
  return encode_root<schema::Command>(command, Packing::kPacked);
}

std::string StoreCodec::encode(const node::StateRecord& record) const {
  if (const auto* bucket = std::get_if<node::BucketRecord>(&record)) {
    return bucket->tally.period == 0 ? encode_bucket<schema::BucketRecord>(*bucket)
                                     : encode_bucket<schema::CountedBucketRecord>(*bucket);
  }
  return encode_root<schema::StateRecord>(record, Packing::kPacked);
}

bool StoreCodec::decode(std::string_view bytes, node::Command& out) const {
  auto command = decode_command(bytes);
  if (!command) {
    return false;
  }
  out = std::move(command).value();
  return true;
}

bool StoreCodec::decode(std::string_view bytes, node::StateRecord& out) const {
  auto record = decode_record(bytes);
  if (!record) {
    return false;
  }
  out = std::move(record).value();
  return true;
}

std::string StoreCodec::encode_page(const node::BackupPage& page) const {
  return encode_root<schema::BackupPage>(page, Packing::kPacked);
}

base::Result<node::BackupPage> StoreCodec::decode_page(std::string_view bytes) const {
  auto page = decode_root<schema::BackupPage, node::BackupPage>(bytes);
  if (const base::Status status = page ? node::validate(*page) : base::ok(); !status) {
    return status.error();
  }
  return page;
}

base::Result<node::Command> decode_command(std::string_view bytes) {
  return decode_root<schema::Command, node::Command>(bytes);
}

base::Result<node::StateRecord> decode_record(std::string_view bytes) {
  return decode_root<schema::StateRecord, node::StateRecord>(bytes);
}

}  // namespace brigade::wire
