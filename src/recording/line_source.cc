#include "recording/line_source.h"

#include <algorithm>
#include <array>
#include <istream>
#include <utility>

#include <zlib.h>

namespace brigade::recording {
namespace {

constexpr std::size_t kChunkBytes = std::size_t{64} << 10U;

// Empty at the end of the file.
base::Result<std::string> read_chunk(std::istream& in) {
  std::string chunk(kChunkBytes, '\0');
  in.read(chunk.data(), kChunkBytes);
  if (in.bad()) {
    return base::Error{"reading failed"};
  }
  chunk.resize(static_cast<std::size_t>(in.gcount()));
  return chunk;
}

base::Status refuse_other_containers(std::string_view start) {
  constexpr std::array<std::pair<std::string_view, const char*>, 6> kContainers{{
      {"\x28\xB5\x2F\xFD", "is compressed with zstd: pipe it through zstdcat"},
      {"\xFD\x37zXZ", "is compressed with xz: pipe it through xzcat"},
      {"BZh91AY", "is compressed with bzip2: pipe it through bzcat"},
      {"PK\x03\x04", "is a ZIP archive or a spreadsheet: unpack it, or save it as CSV"},
      {"\xD0\xCF\x11\xE0", "is a spreadsheet: save it as CSV"},
      {"PAR1", "is a Parquet file: export it as CSV"},
  }};
  for (const auto& [magic, advice] : kContainers) {
    if (start.starts_with(magic)) {
      return base::Error{std::string("the file ") + advice};
    }
  }
  constexpr std::size_t kTarMagicAt = 257;
  if (start.substr(std::min(start.size(), kTarMagicAt)).starts_with("ustar") &&
      start.find('\0') < kTarMagicAt) {
    return base::Error{"the file is a tar archive: unpack it"};
  }
  return base::ok();
}

}  // namespace

// Decompresses one gzip stream after another, as `cat a.gz b.gz` makes them.
class Gunzip {
 public:
  explicit Gunzip(std::string start) {
    constexpr int kGzipWindow = 16 + MAX_WBITS;
    BRIGADE_CHECK(inflateInit2(&stream_, kGzipWindow) == Z_OK);
    set_input(std::move(start));
  }
  ~Gunzip() { inflateEnd(&stream_); }
  Gunzip(const Gunzip&) = delete;
  Gunzip& operator=(const Gunzip&) = delete;

  // A whole chunk, or less at the end of the file.
  base::Result<std::string> read(std::istream& in) {
    std::string out(kChunkBytes, '\0');
    stream_.next_out = reinterpret_cast<Bytef*>(out.data());
    stream_.avail_out = kChunkBytes;
    while (stream_.avail_out > 0) {
      if (stream_.avail_in == 0) {
        auto chunk = read_chunk(in);
        if (!chunk) {
          return chunk;
        }
        set_input(std::move(*chunk));
      }
      if (stream_.avail_in == 0 && stream_.total_in == 0) {
        break;
      }
      const int code = inflate(&stream_, Z_NO_FLUSH);
      if (code == Z_STREAM_END) {
        inflateReset(&stream_);
      } else if (code != Z_OK) {
        return base::Error{code == Z_BUF_ERROR ? "the gzip data ends too early"
                                               : "the gzip data is damaged"};
      }
    }
    out.resize(kChunkBytes - stream_.avail_out);
    return out;
  }

 private:
  void set_input(std::string input) {
    input_ = std::move(input);
    stream_.next_in = reinterpret_cast<Bytef*>(input_.data());
    stream_.avail_in = static_cast<uInt>(input_.size());
  }

  z_stream stream_{};
  std::string input_;
};

LineSource::LineSource(std::istream& in) : in_(in) {}
LineSource::~LineSource() = default;

base::Result<std::optional<std::string_view>> LineSource::next() {
  std::size_t length = 0;
  while (true) {
    if (after_return_ && at_ < text_.size()) {
      at_ += text_[at_] == '\n' ? 1U : 0U;
      after_return_ = false;
    }
    const std::string_view rest = std::string_view(text_).substr(at_);
    while (length < rest.size() && rest[length] != '\n' && rest[length] != '\r') {
      ++length;
    }
    if (length > kLineBytesMax) {
      return base::Error{"the line is longer than 1 MiB"};
    }
    if (length < rest.size() || (ended_ && length > 0)) {
      after_return_ = length < rest.size() && rest[length] == '\r';
      at_ += std::min(length + 1, rest.size());
      // Files that were joined with `cat` have their byte order marks on later lines, too.
      constexpr std::string_view kMark = "\xEF\xBB\xBF";
      const std::string_view line = rest.substr(0, length);
      return std::optional(line.substr(line.starts_with(kMark) ? kMark.size() : 0));
    }
    if (ended_) {
      return std::optional<std::string_view>();
    }
    text_.erase(0, std::exchange(at_, 0));
    if (const auto status = fill(); !status) {
      return status.error();
    }
  }
}

base::Status LineSource::fill() {
  auto chunk = gunzip_ ? gunzip_->read(in_) : read_chunk(in_);
  if (!decoder_ && !gunzip_ && chunk && chunk->starts_with("\x1F\x8B")) {
    gunzip_ = std::make_unique<Gunzip>(std::move(*chunk));
    chunk = gunzip_->read(in_);
  }
  if (!chunk) {
    return chunk.error();
  }
  ended_ = chunk->empty();
  if (!decoder_) {
    if (auto status = refuse_other_containers(*chunk); !status) {
      return status;
    }
    decoder_.emplace(*chunk);
  }
  return decoder_->add(*chunk, ended_, text_);
}

}  // namespace brigade::recording
