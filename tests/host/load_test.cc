#include "host/load.h"

#include <fstream>
#include <map>

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <unistd.h>

namespace brigade::load_test {

using namespace brigade;
using doctest::Approx;
using host::LoadReading;
using host::LoadSampler;

namespace {

namespace fs = std::filesystem;

// A copy of the kernel's file systems that a test can write to.
class FakeKernel {
 public:
  FakeKernel() {
    static int count = 0;
    root_ = fs::temp_directory_path() /
            ("brigade_load_" + std::to_string(getpid()) + "_" + std::to_string(count++));
    fs::create_directories(root_);
    machine(0, 0);
    write("proc/meminfo", "MemTotal: 1000 kB\n");
    write("proc/self/statm", "10 8 3 1 0 1 0\n");
    net(0, 0);
  }
  ~FakeKernel() { fs::remove_all(root_); }
  FakeKernel(const FakeKernel&) = delete;
  FakeKernel& operator=(const FakeKernel&) = delete;

  void write(const std::string& path, const std::string& text) {
    fs::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << text;
    const fs::path processes = (root_ / path).parent_path() / "cgroup.procs";
    if (path.starts_with("cgroup/") && !fs::exists(processes)) {
      std::ofstream(processes) << "1\n2\n";  // the node and an application
    }
  }
  void machine(int busy, int idle) {
    write("proc/stat",
          "cpu " + std::to_string(busy) + " 0 0 " + std::to_string(idle) + " 0 0 0 0 0 0\n");
  }
  void net(int in, int out) {
    write("proc/net/dev", "h\nh\neth0: " + std::to_string(in) + " 0 0 0 0 0 0 0 " +
                              std::to_string(out) + " 0 0 0 0 0 0 0\n");
  }
  // Busy and idle ticks of each core.
  void cores(const std::vector<std::pair<int, int>>& ticks) {
    std::string lines;
    std::pair<int, int> sum;
    for (std::size_t i = 0; i < ticks.size(); ++i) {
      const auto [busy, idle] = ticks[i];
      lines += fmt::format("cpu{} {} 0 0 {} 0 0 0 0\n", i, busy, idle);
      sum = {sum.first + busy, sum.second + idle};
    }
    write("proc/stat", fmt::format("cpu  {} 0 0 {} 0 0 0 0\n{}", sum.first, sum.second, lines));
  }
  // Megabits that each interface has sent. It has received half as many.
  void sent(const std::map<std::string, std::int64_t>& megabits) {
    std::string text = "h\nh\n";
    for (const auto& [name, sum] : megabits) {
      text += fmt::format("{}: {} 0 0 0 0 0 0 0 {} 0\n", name, sum * 62'500, sum * 125'000);
    }
    write("proc/net/dev", text);
  }
  void link(const std::string& name, int speed, bool has_device) {
    write("net/" + name + "/speed", fmt::format("{}\n", speed));
    if (has_device) {
      write("net/" + name + "/device/uevent", "");
    }
  }
  void pressure(const std::string& path, int some_ms, int full_ms) {
    write(path, fmt::format("some avg10=0.00 total={}\nfull avg10=0.00 total={}\n", some_ms * 1000,
                            full_ms * 1000));
  }
  void disk(int in_flight, int busy_ms) {
    write("proc/diskstats", fmt::format("   7 0 loop0 0 0 0 0 0 0 0 0 0 0 0\n"
                                        " 254 0 vda 9 1 72 4 3 5 64 8 {} {} 12 0 0\n",
                                        in_flight, busy_ms));
  }
  // Puts the process into the cgroup /slice/node of v2.
  void join_slice() {
    write("proc/self/cgroup", "0::/slice/node\n");
    write("cgroup/cgroup.controllers", "cpu memory\n");
    for (const std::string group : {"cgroup/slice/", "cgroup/slice/node/"}) {
      write(group + "cpu.max", "max 100000\n");
      write(group + "cpu.stat", "usage_usec 0\nnr_throttled 0\n");
      write(group + "memory.max", "max\n");
      write(group + "memory.high", "max\n");
      write(group + "memory.current", "100\n");
      for (const char* file : {"cpu.pressure", "memory.pressure", "io.pressure"}) {
        pressure(group + file, 0, 0);
      }
    }
  }
  [[nodiscard]] LoadSampler sampler(std::uint64_t bandwidth_bps = 0) const {
    return LoadSampler({.proc = root_ / "proc",
                        .cgroup = root_ / "cgroup",
                        .net = root_ / "net",
                        .cores = 4,
                        .page_size = 4096,
                        .bandwidth_bps = bandwidth_bps});
  }
  // Takes a first sample. Each next() is a quarter of a second later.
  void start(std::uint64_t bandwidth_bps = 0) {
    sampler_ = sampler(bandwidth_bps);
    sampler_->sample(now_);
  }
  LoadReading next(base::Duration after = std::chrono::milliseconds(250)) {
    now_ += after;
    return sampler_->sample(now_);
  }

 private:
  fs::path root_;
  std::optional<LoadSampler> sampler_;
  base::TimePoint now_;
};

base::TimePoint at(int seconds) {
  return base::TimePoint(base::seconds(seconds));
}

}  // namespace

TEST_SUITE("host/load") {
  TEST_CASE("without a cgroup the machine and the process are measured") {
    FakeKernel kernel;
    LoadSampler sampler = kernel.sampler();
    CHECK(sampler.sample(at(10)).cpu == 0);
    kernel.machine(25, 75);
    kernel.net(1000, 500);
    const LoadReading reading = sampler.sample(at(12));
    CHECK(reading.cpu == 0.25);
    CHECK(reading.memory_bytes == 5 * 4096);
    CHECK(reading.memory_limit_bytes == 1000 * 1024);
    CHECK(reading.net_in_bps == 4000);
    CHECK(reading.net_out_bps == 2000);
  }

  TEST_CASE("a limited cgroup v2 is measured by its own quota and memory") {
    FakeKernel kernel;
    kernel.write("proc/self/cgroup", "0::/box\n");
    kernel.write("cgroup/cgroup.controllers", "cpu memory\n");
    kernel.write("cgroup/box/cpu.max", "200000 100000\n");
    kernel.write("cgroup/box/cpu.stat", "usage_usec 1000000\n");
    kernel.write("cgroup/box/memory.max", "500000\n");
    kernel.write("cgroup/box/memory.current", "123456\n");
    LoadSampler sampler = kernel.sampler();
    sampler.sample(at(10));
    kernel.machine(1000, 0);
    kernel.write("cgroup/box/cpu.stat", "usage_usec 2000000\n");
    const LoadReading reading = sampler.sample(at(11));
    CHECK(reading.cpu == 0.5);
    CHECK(reading.memory_bytes == 123456);
    CHECK(reading.memory_limit_bytes == 500000);
  }

  TEST_CASE("a limited cgroup v1 is measured by its own quota and memory") {
    FakeKernel kernel;
    kernel.write("proc/self/cgroup", "2:cpuacct:/box\n1:cpu:/box\n4:memory:/gone\n");
    kernel.write("cgroup/cpu/cpu.cfs_quota_us", "-1\n");
    kernel.write("cgroup/cpu/box/cpu.cfs_quota_us", "50000\n");
    kernel.write("cgroup/cpu/box/cpu.cfs_period_us", "100000\n");
    kernel.write("cgroup/cpuacct/box/cpuacct.usage", "0\n");
    // The path of the host is not visible in the container: its mount shows the group as the root.
    kernel.write("cgroup/memory/memory.limit_in_bytes", "600000\n");
    kernel.write("cgroup/memory/memory.usage_in_bytes", "99\n");
    LoadSampler sampler = kernel.sampler();
    sampler.sample(at(0));
    kernel.write("cgroup/cpuacct/box/cpuacct.usage", "500000000\n");
    const LoadReading reading = sampler.sample(at(2));
    CHECK(reading.cpu == 0.5);
    CHECK(reading.memory_bytes == 99);
  }

  TEST_CASE("the file cache of a cgroup is not used memory, its tmpfs is") {
    FakeKernel kernel;
    SUBCASE("v2") {
      kernel.write("proc/self/cgroup", "0::/\n");
      kernel.write("cgroup/cgroup.controllers", "cpu memory\n");
      kernel.write("cgroup/memory.max", "1024\n");
      kernel.write("cgroup/memory.current", "1000\n");
      kernel.write("cgroup/memory.stat",
                   "anon 30\nfile 970\nshmem 20\ninactive_file 700\nactive_file 250\n");
    }
    SUBCASE("v1") {
      kernel.write("proc/self/cgroup", "4:memory:/\n");
      kernel.write("cgroup/memory/memory.limit_in_bytes", "1024\n");
      kernel.write("cgroup/memory/memory.usage_in_bytes", "1000\n");
      kernel.write("cgroup/memory/memory.stat",
                   "inactive_file 1\nactive_file 2\ntotal_cache 970\ntotal_shmem 20\n"
                   "total_inactive_file 700\ntotal_active_file 250\n");
    }
    CHECK(kernel.sampler().sample(at(0)).memory_bytes == 50);
    // The two files are not read at the same moment.
    kernel.write("cgroup/memory.current", "900\n");
    kernel.write("cgroup/memory/memory.usage_in_bytes", "900\n");
    CHECK(kernel.sampler().sample(at(0)).memory_bytes == 0);
  }

  TEST_CASE("an unlimited cgroup falls back to the machine") {
    FakeKernel kernel;
    kernel.write("proc/self/cgroup", "1:cpu:/\n2:cpuacct:/\n4:memory:/\n");
    kernel.write("cgroup/cpu/cpu.cfs_quota_us", "-1\n");
    kernel.write("cgroup/cpu/cpu.cfs_period_us", "100000\n");
    kernel.write("cgroup/cpuacct/cpuacct.usage", "5\n");
    kernel.write("cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    kernel.write("cgroup/memory/memory.usage_in_bytes", "77\n");
    LoadSampler sampler = kernel.sampler();
    sampler.sample(at(0));
    kernel.machine(10, 10);
    const LoadReading reading = sampler.sample(at(1));
    CHECK(reading.cpu == 0.5);
    CHECK(reading.memory_bytes == 5 * 4096);
  }

  TEST_CASE("counters that go back and files that vanish read as nothing") {
    FakeKernel kernel;
    kernel.machine(50, 50);
    kernel.net(1000, 1000);
    LoadSampler sampler = kernel.sampler();
    sampler.sample(at(0));
    kernel.machine(10, 10);
    kernel.net(10, 2000);
    const LoadReading reading = sampler.sample(at(1));
    CHECK(reading.cpu == 0);
    CHECK(reading.net_in_bps == 0);
    CHECK(reading.net_out_bps == 8000);

    LoadSampler blind({.proc = "/nonexistent", .cgroup = "/nonexistent", .cores = 1});
    blind.sample(at(0));
    CHECK(blind.sample(at(1)).memory_bytes == 0);
  }

  TEST_CASE("a machine is as full as its available memory says") {
    FakeKernel kernel;
    kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemFree: 5 kB\nMemAvailable: 20 kB\n");
    const LoadReading reading = kernel.sampler().sample(at(0));
    CHECK(reading.server.memory == Approx(0.98));
    CHECK(reading.memory_bytes == 5 * 4096);
  }

  TEST_CASE("a memory limit counts at any level, with the use of that level") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("cgroup/slice/memory.current", "900\n");
    std::uint64_t used = 900;
    SUBCASE("of a parent") {
      kernel.write("cgroup/slice/memory.max", "1000\n");
      kernel.write("cgroup/slice/node/memory.max", "2000\n");
    }
    SUBCASE("memory.high") {
      kernel.write("cgroup/slice/node/memory.high", "1000\n");
      kernel.write("cgroup/slice/node/memory.max", "2000\n");
      used = 100;
    }
    SUBCASE("of a parent in v1") {
      kernel.write("proc/self/cgroup", "4:memory:/pod/node\n");
      kernel.write("cgroup/memory/pod/memory.limit_in_bytes", "1000\n");
      kernel.write("cgroup/memory/pod/memory.usage_in_bytes", "900\n");
      kernel.write("cgroup/memory/pod/node/memory.limit_in_bytes", "9223372036854771712\n");
      kernel.write("cgroup/memory/pod/node/memory.usage_in_bytes", "100\n");
    }
    const LoadReading reading = kernel.sampler().sample(at(0));
    CHECK(reading.memory_limit_bytes == 1000);
    CHECK(reading.memory_bytes == used);
    CHECK(reading.server.memory == Approx(static_cast<double>(used) / 1000));
  }

  TEST_CASE("the level with the least memory left is the server's") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("cgroup/slice/node/memory.max", "20000\n");
    kernel.write("cgroup/slice/node/memory.current", "6000\n");
    kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 50 kB\n");
    kernel.start();
    CHECK(kernel.next().server.memory == Approx(0.3));
    kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 10 kB\n");
    CHECK(kernel.next().server.memory == Approx(0.99));
    kernel.write("cgroup/slice/memory.max", "100000\n");
    kernel.write("cgroup/slice/memory.current", "100100\n");
    const LoadReading reading = kernel.next(std::chrono::seconds(10));  // a new limit is read then
    CHECK(reading.server.memory == 1);
    CHECK(reading.memory_bytes == 6000);
    CHECK(reading.memory_limit_bytes == 20000);
  }

  TEST_CASE("a parent's quota is measured by the parent's use") {
    FakeKernel kernel;
    SUBCASE("v2") {
      kernel.join_slice();
      kernel.write("cgroup/slice/cpu.max", "100000 100000\n");
      kernel.start();
      kernel.write("cgroup/slice/cpu.stat", "usage_usec 225000\n");
    }
    SUBCASE("v1") {
      kernel.write("proc/self/cgroup", "2:cpuacct:/pod/node\n1:cpu:/pod/node\n");
      kernel.write("cgroup/cpu/cpu.cfs_quota_us", "-1\n");
      kernel.write("cgroup/cpu/pod/cpu.cfs_quota_us", "100000\n");
      kernel.write("cgroup/cpu/pod/cpu.cfs_period_us", "100000\n");
      kernel.write("cgroup/cpu/pod/node/cpu.cfs_quota_us", "-1\n");
      kernel.write("cgroup/cpuacct/pod/cpuacct.usage", "0\n");
      kernel.write("cgroup/cpuacct/pod/node/cpuacct.usage", "0\n");
      kernel.start();
      kernel.write("cgroup/cpuacct/pod/cpuacct.usage", "225000000\n");
    }
    kernel.machine(25, 75);
    const LoadReading reading = kernel.next();
    CHECK(reading.cpu == Approx(0.9));
    CHECK(reading.server.cpu == Approx(0.9));
  }

  TEST_CASE("a container within its quota is short of CPU on a full machine") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("cgroup/slice/node/cpu.max", "100000 100000\n");
    kernel.start();
    kernel.write("cgroup/slice/node/cpu.stat", "usage_usec 50000\n");
    kernel.machine(70, 30);
    CHECK(kernel.next().server.cpu == Approx(0.2));
    kernel.write("cgroup/slice/node/cpu.stat", "usage_usec 100000\n");
    kernel.machine(169, 31);
    const LoadReading reading = kernel.next();
    CHECK(reading.server.cpu == Approx(0.99));
    CHECK(reading.cpu == Approx(0.2));
  }

  TEST_CASE("a used-up quota reads as full, whether a sample has two of its periods or three") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("cgroup/slice/cpu.max", "50000 100000\n");
    kernel.start();
    for (const int periods : {3, 5, 8, 10}) {
      kernel.write("cgroup/slice/cpu.stat", fmt::format("usage_usec {}\n", periods * 50'000));
      CHECK(kernel.next().server.cpu == Approx(1));
    }
    CHECK(kernel.next().server.cpu == Approx(0));
  }

  TEST_CASE("a pinned node is judged by its own cores") {
    FakeKernel kernel;
    kernel.write("proc/self/status", "Name:\ta\nCpus_allowed_list:\t1\n");
    kernel.cores({{0, 0}, {0, 0}});
    kernel.start();
    kernel.cores({{0, 25}, {25, 0}});
    const LoadReading reading = kernel.next();
    CHECK(reading.server.cpu == 1);
    CHECK(reading.cpu == 0.5);
    // The ticks of other cores cannot be compared, so the machine stands in once.
    kernel.write("proc/self/status", "Name:\ta\nCpus_allowed_list:\t0\n");
    kernel.cores({{0, 50}, {50, 0}});
    CHECK(kernel.next().server.cpu == 0.5);
    kernel.cores({{0, 75}, {75, 0}});
    CHECK(kernel.next().server.cpu == 0);
  }

  TEST_CASE("a single tick is no measurement") {
    FakeKernel kernel;
    kernel.start();
    kernel.machine(5, 20);
    CHECK(kernel.next().server.cpu == Approx(0.2));
    kernel.machine(6, 20);
    CHECK(kernel.next(std::chrono::milliseconds(10)).server.cpu == Approx(0.2));
    kernel.machine(15, 35);
    CHECK(kernel.next().server.cpu == Approx(0.4));
  }

  TEST_CASE("the network is the busiest real link, or what leaves through the given bandwidth") {
    FakeKernel kernel;
    kernel.link("eth0", 1000, true);
    kernel.link("eth1", 400, true);
    kernel.link("bond0", 1400, false);
    kernel.write("net/bond0/bonding/mode", "802.3ad 4\n");
    kernel.link("veth1", 10000, false);
    kernel.sent({{"eth0", 0}, {"eth1", 0}, {"bond0", 0}, {"veth1", 0}, {"lo", 0}});
    double expected = 0.8;
    SUBCASE("by the kernel") {
      kernel.start();
    }
    SUBCASE("given") {
      kernel.start(2'000'000'000);
      expected = 0.36;
    }
    kernel.sent({{"eth0", 100}, {"eth1", 80}, {"bond0", 180}, {"veth1", 2500}, {"lo", 9000}});
    CHECK(kernel.next().server.network == Approx(expected));
  }

  TEST_CASE("a link without a believable speed needs a given bandwidth") {
    FakeKernel kernel;
    SUBCASE("a container's veth") {
      kernel.link("eth0", 10000, false);
    }
    SUBCASE("a virtual machine's card") {
      kernel.link("eth0", -1, true);
    }
    SUBCASE("an emulated card that is faster than it says") {
      kernel.link("eth0", 100, true);
    }
    for (const std::uint64_t bandwidth : {0U, 1'000'000'000U}) {
      kernel.sent({{"eth0", 0}});
      kernel.start(bandwidth);
      kernel.sent({{"eth0", 200}});
      CHECK(kernel.next().server.network == Approx(bandwidth == 0 ? 0 : 0.8));
      kernel.sent({{"eth0", 225}});
      CHECK(kernel.next().server.network == Approx(bandwidth == 0 ? 0 : 0.1));
    }
  }

  TEST_CASE("a link that comes up later is measured, without the bytes of its past") {
    FakeKernel kernel;
    kernel.link("eth1", -1, true);
    kernel.start();
    kernel.sent({{"eth1", 900'000}});
    CHECK(kernel.next().net_out_bps == 0);
    kernel.link("eth1", 1000, true);
    kernel.sent({{"eth1", 930'000}});
    CHECK(kernel.next(base::seconds(60)).server.network == Approx(0.5));
  }

  TEST_CASE("what a healthy server does stays below a tenth of stalls") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("proc/self/io", "write_bytes: 0\n");
    for (const char* file : {"cpu", "memory", "io"}) {
      kernel.pressure(std::string("proc/pressure/") + file, 0, 0);
    }
    SUBCASE("the node syncs without a pause, on a slow disk") {
      kernel.start();
      kernel.write("proc/self/io", "write_bytes: 20480\n");
      kernel.pressure("proc/pressure/io", 250, 249);
    }
    SUBCASE("some thread always waits for the disk or a core") {
      kernel.start();
      kernel.pressure("proc/pressure/io", 250, 100);
      kernel.pressure("proc/pressure/cpu", 250, 0);
      kernel.pressure("cgroup/slice/node/cpu.pressure", 250, 125);
    }
    SUBCASE("a group within its quota waits for its neighbours") {
      kernel.write("cgroup/slice/node/cpu.max", "100000 100000\n");
      kernel.start();
      kernel.pressure("cgroup/slice/node/cpu.pressure", 250, 125);
    }
    SUBCASE("another container thrashes") {
      kernel.write("cgroup/slice/node/memory.max", "1000\n");
      kernel.start();
      kernel.pressure("proc/pressure/memory", 250, 200);
    }
    SUBCASE("a new limit brings other totals") {
      kernel.pressure("cgroup/slice/memory.pressure", 9000, 9000);
      kernel.start();
      kernel.write("cgroup/slice/memory.max", "1000\n");
    }
    CHECK(kernel.next().server.stalls < 0.1);
  }

  TEST_CASE("thrashing, a hung disk and throttling reach a tenth of stalls while they last") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.pressure("proc/pressure/memory", 0, 0);
    kernel.pressure("proc/pressure/io", 0, 0);
    SUBCASE("the machine thrashes") {
      kernel.start();
      kernel.pressure("proc/pressure/memory", 75, 50);
    }
    SUBCASE("the slice thrashes") {
      kernel.write("cgroup/slice/memory.high", "1000\n");
      kernel.start();
      kernel.pressure("cgroup/slice/memory.pressure", 75, 50);
    }
    SUBCASE("a disk hangs") {
      kernel.start();
      kernel.pressure("proc/pressure/io", 250, 225);
    }
    SUBCASE("the slice is throttled") {
      kernel.write("cgroup/slice/cpu.max", "100000 100000\n");
      kernel.start();
      kernel.write("cgroup/slice/cpu.stat", "usage_usec 250000\nnr_throttled 2\n");
      kernel.pressure("cgroup/slice/cpu.pressure", 100, 75);
    }
    CHECK(kernel.next().server.stalls >= 0.1);
    CHECK(kernel.next().server.stalls == 0);
  }

  TEST_CASE("a niced job leaves the CPU free, unless the node is niced or they share a quota") {
    FakeKernel kernel;
    kernel.join_slice();
    int nice = 0;
    double expected = 0.2;
    SUBCASE("on the machine") {}
    SUBCASE("on the cores of a node with a raised priority") {
      kernel.write("proc/self/status", "Name:\ta\nCpus_allowed_list:\t0\n");
      nice = -5;
    }
    SUBCASE("a niced node") {
      nice = 5;
      expected = 1;
    }
    SUBCASE("a quota") {
      kernel.write("cgroup/slice/cpu.max", "100000 100000\n");
      expected = 1;
    }
    kernel.write("proc/self/stat",
                 fmt::format("1 (a) S 0 1 1 0 -1 0 0 0 0 0 0 0 0 0 20 {} 1 0 9\n", nice));
    kernel.cores({{0, 0}});
    kernel.start();
    kernel.write("proc/stat", "cpu  3 20 2 0 0 0 0 0\ncpu0 3 20 2 0 0 0 0 0\n");
    kernel.write("cgroup/slice/cpu.stat", "usage_usec 250000\n");
    const LoadReading reading = kernel.next();
    CHECK(reading.server.cpu == Approx(expected));
    CHECK(reading.cpu == Approx(expected));
  }

  TEST_CASE("caches that the kernel can drop are not used memory") {
    FakeKernel kernel;
    SUBCASE("file names in v2") {
      kernel.join_slice();
      kernel.write("cgroup/slice/memory.max", "100\n");
      kernel.write("cgroup/slice/memory.stat", "slab_reclaimable 70\nslab_unreclaimable 9\n");
    }
    SUBCASE("file names in v1") {
      kernel.write("proc/self/cgroup", "4:memory:/\n");
      kernel.write("cgroup/memory/memory.limit_in_bytes", "100\n");
      kernel.write("cgroup/memory/memory.usage_in_bytes", "100\n");
      kernel.write("cgroup/memory/memory.kmem.usage_in_bytes", "70\n");
    }
    SUBCASE("ZFS above its minimum") {
      kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 100 kB\n");
      kernel.write("proc/spl/kstat/zfs/arcstats",
                   "name type data\nc_min 4 102400\nsize 4 716800\n");
    }
    SUBCASE("ZFS below its minimum") {
      kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 700 kB\n");
      kernel.write("proc/spl/kstat/zfs/arcstats", "name type data\nc_min 4 102400\nsize 4 512\n");
    }
    CHECK(kernel.sampler().sample(at(0)).server.memory == Approx(0.3));
  }

  TEST_CASE("a group that holds only the node limits the node, and not the server") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 20 kB\n");
    kernel.write("cgroup/slice/node/cgroup.procs", "1\n");
    std::string group = "cgroup/slice/node/";
    std::string application = group;
    SUBCASE("alone") {}
    SUBCASE("with an init and a health check") {
      kernel.write(group + "cgroup.procs", "1\n2\n3\n");
      kernel.write("proc/1/comm", "tini\n");
      for (const char* process : {"self", "2", "3"}) {
        kernel.write(fmt::format("proc/{}/comm", process), "brigade\n");
      }
    }
    SUBCASE("in a parent") {
      group = "cgroup/slice/";
      application = "cgroup/slice/app/";
      kernel.write(group + "cgroup.procs", "");
    }
    kernel.write(group + "memory.max", "1000\n");
    kernel.write(group + "cpu.max", "10000 100000\n");
    kernel.start();
    kernel.machine(30, 70);
    kernel.write(group + "cpu.stat", "usage_usec 25000\nnr_throttled 2\n");
    kernel.pressure(group + "cpu.pressure", 200, 200);
    const LoadReading reading = kernel.next();
    CHECK(reading.server.memory == Approx(0.98));
    CHECK(reading.server.cpu == Approx(0.3));
    CHECK(reading.server.stalls == 0);
    CHECK(reading.cpu == Approx(1));
    CHECK(reading.memory_bytes == 100);
    CHECK(reading.memory_limit_bytes == 1000);

    kernel.write("proc/9/comm", "gunicorn\n");
    kernel.write(application + "cgroup.procs", "1\n9\n");
    CHECK(kernel.next(std::chrono::seconds(10)).server.memory == Approx(0.1));
  }

  TEST_CASE("a node in its own container tells a thrashing machine from a thrashing neighbour") {
    FakeKernel kernel;
    kernel.write("proc/self/cgroup", "4:memory:/\n");
    kernel.write("cgroup/memory/cgroup.procs", "1\n");
    kernel.write("cgroup/memory/memory.limit_in_bytes", "1000\n");
    kernel.write("cgroup/memory/memory.usage_in_bytes", "100\n");
    kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 500 kB\n");
    kernel.start();
    kernel.pressure("proc/pressure/memory", 200, 100);
    CHECK(kernel.next().server.stalls == 0);
    kernel.write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 20 kB\n");
    kernel.pressure("proc/pressure/memory", 400, 200);
    CHECK(kernel.next().server.stalls >= 0.1);
  }

  TEST_CASE("a wait for I/O counts only while a disk has work") {
    FakeKernel kernel;
    kernel.join_slice();
    kernel.write("cgroup/io.stat", "");
    kernel.disk(1, 1000);
    double expected = 0.125;
    SUBCASE("a program sleeps in io_uring") {
      kernel.start();
      kernel.disk(0, 1010);
      expected = 0.005;
    }
    SUBCASE("a disk is full of work") {
      kernel.start();
      kernel.disk(0, 1250);
    }
    SUBCASE("a request never ends") {
      kernel.start();
    }
    SUBCASE("a limit keeps requests from the disk") {
      kernel.write("cgroup/slice/node/memory.max", "1000\n");
      kernel.write("cgroup/slice/io.max", "254:0 riops=10\n");
      kernel.start();
      kernel.disk(0, 1010);
    }
    kernel.pressure("proc/pressure/io", 250, 250);
    kernel.pressure("cgroup/slice/node/io.pressure", 250, 250);
    CHECK(kernel.next().server.stalls == Approx(expected));
  }

  TEST_CASE("this machine can be sampled") {
    LoadSampler sampler;
    const LoadReading reading = sampler.sample(at(1));
    CHECK(reading.server.memory > 0);
    CHECK(reading.memory_bytes > 0);
  }
}

}  // namespace brigade::load_test
