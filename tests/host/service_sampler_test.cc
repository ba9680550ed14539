#include "host/service_sampler.h"

#include <fstream>
#include <string>

#include <doctest/doctest.h>
#include <unistd.h>

namespace brigade::host::service_sampler_test {

namespace fs = std::filesystem;
using doctest::Approx;

// A copy of the kernel's file systems, on a machine with 8 cores and 1,024,000 bytes.
class Machine {
 public:
  Machine() { write("proc/meminfo", "MemTotal: 1000 kB\n"); }
  ~Machine() { fs::remove_all(root_); }
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  void write(const std::string& path, const std::string& text) {
    fs::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << text;
  }
  void remove(const std::string& path) { fs::remove_all(root_ / path); }
  void pressure(const std::string& path, int some_ms, int full_ms) {
    write(path, "some avg10=0.00 avg60=0.00 avg300=0.00 total=" + std::to_string(1000 * some_ms) +
                    "\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=" +
                    std::to_string(1000 * full_ms) + "\n");
  }
  // With one thread, which has used `cpu` and waited `waited` hundredths of a second.
  void process(int pid, int parent, long cpu, int started = 5, long waited = 0) {
    const std::string folder = "proc/" + std::to_string(pid);
    write(folder + "/stat", std::to_string(pid) + " (a) b) S " + std::to_string(parent) +
                                " 1 1 0 -1 0 0 0 0 0 " +
                                std::to_string(cpu * sysconf(_SC_CLK_TCK) / 100) +
                                " 0 0 0 20 0 1 0 " + std::to_string(started) + " 0 0\n");
    write(folder + "/statm", "100 30 29 1 0 1 0\n");
    write(folder + "/status", "Name:\ta\nCpus_allowed_list:\t0-2,7\n");
    write(folder + "/task/" + std::to_string(pid) + "/schedstat",
          "1 " + std::to_string(waited * 10'000'000) + " 1\n");
  }
  void watch(WatchedService service) {
    sampler_.emplace(
        std::move(service),
        ServiceSampler::Roots{.proc = root_ / "proc", .cgroup = root_ / "cgroup", .cores = 8});
  }
  [[nodiscard]] fs::path path(const std::string& below) const { return root_ / below; }
  // A second after the one before.
  base::Result<ServiceSampler::Sample> sample() {
    return sampler_->sample(now_ += base::seconds(1));
  }
  ServiceLoad load() {
    const auto found = sample();
    REQUIRE(found.has_value());
    REQUIRE(found->load);
    return *found->load;
  }
  bool misses(const std::string& why) {
    const auto found = sample();
    return !found && found.error().message.find(why) != std::string::npos;
  }
  bool doubts(const std::string& what) {
    const auto found = sample();
    return found && found->doubts.size() == 1 && found->doubts[0].find(what) != std::string::npos;
  }

 private:
  fs::path root_ = fs::temp_directory_path() / ("brigade_service_" + std::to_string(getpid()));
  std::optional<ServiceSampler> sampler_;
  base::TimePoint now_{};
};

TEST_CASE("a v2 cgroup is measured against its parent's quota, without its file cache") {
  Machine machine;
  machine.write("cgroup/pod/cgroup.procs", "");
  machine.write("cgroup/pod/cpu.max", "200000 100000\n");
  machine.write("cgroup/pod/db/cgroup.procs", "");
  machine.write("cgroup/pod/db/main/cgroup.procs", "40\n41\n");
  machine.write("cgroup/pod/db/cpu.max", "max 100000\n");
  machine.write("cgroup/pod/db/cpu.stat", "usage_usec 0\n");
  machine.write("cgroup/pod/db/memory.max", "1000\n");
  machine.write("cgroup/pod/db/memory.current", "990\n");
  machine.write("cgroup/pod/db/memory.stat", "inactive_file 500\nactive_file 90\n");
  machine.write("proc/40/net/dev", "h\nh\neth0: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n");
  machine.watch({.name = "db", .path = "/pod/db", .bandwidth_bps = 8000});
  CHECK_FALSE(machine.sample()->load);

  machine.write("cgroup/pod/db/cpu.stat", "usage_usec 1500000\n");
  machine.write("proc/40/net/dev", "h\nh\neth0: 100 0 0 0 0 0 0 0 600 0 0 0 0 0 0 0\n");
  machine.pressure("cgroup/pod/db/cpu.pressure", 400, 10);
  const ServiceLoad load = machine.load();
  CHECK(load.cpu == Approx(0.75));
  CHECK(load.memory == Approx(0.4));
  CHECK(load.network == Approx(0.6));
  CHECK(load.stalls == Approx(0.08));

  machine.pressure("cgroup/pod/db/io.pressure", 300, 0);
  CHECK(machine.load().stalls == Approx(0.3));
  CHECK(machine.load().stalls == 0);

  // Beside idle disks, the service only sleeps in io_uring, unless a limit holds it back.
  for (const std::string group : {"cgroup/", "cgroup/pod/", "cgroup/pod/db/"}) {
    machine.write(group + "io.stat", "");
  }
  machine.write("proc/diskstats", "8 0 sda 1 0 8 1 1 0 8 1 0 70 2\n");
  machine.pressure("cgroup/pod/db/io.pressure", 1300, 0);
  CHECK(machine.load().stalls == 0);
  machine.write("cgroup/pod/db/io.max", "8:0 riops=10\n");
  machine.pressure("cgroup/pod/db/io.pressure", 1800, 0);
  CHECK(machine.load().stalls == Approx(0.5));

  machine.write("cgroup/pod/db/main/cgroup.procs", "");
  CHECK(machine.misses("has no process"));
  machine.remove("cgroup/pod/db");
  CHECK(machine.misses("there is no cgroup or pid file /pod/db"));
  machine.write("cgroup/pod/db/other", "");
  CHECK(machine.misses("is not a cgroup"));
}

TEST_CASE("one folder of a v1 cgroup leads to the other hierarchies") {
  Machine machine;
  for (const std::string hierarchy : {"cpu", "cpuacct", "memory", "unified"}) {
    machine.write("cgroup/" + hierarchy + "/cgroup.procs", "1\n");
    machine.write("cgroup/" + hierarchy + "/db/cgroup.procs", "40\n");
  }
  machine.write("cgroup/cpu/db/cpu.cfs_quota_us", "50000\n");
  machine.write("cgroup/cpu/db/cpu.cfs_period_us", "100000\n");
  machine.write("cgroup/cpuacct/db/cpuacct.usage", "0\n");
  machine.write("cgroup/memory/db/memory.limit_in_bytes", "9223372036854771712\n");
  machine.write("cgroup/memory/db/memory.usage_in_bytes", "612000\n");
  machine.write("cgroup/memory/db/memory.stat", "total_inactive_file 100000\n");
  machine.watch({.name = "db", .path = machine.path("cgroup/memory/db/")});
  REQUIRE(machine.sample().has_value());
  machine.write("cgroup/cpuacct/db/cpuacct.usage", "250000000\n");
  machine.pressure("cgroup/unified/db/cpu.pressure", 200, 200);
  const ServiceLoad load = machine.load();
  CHECK(load.cpu == Approx(0.5));
  CHECK(load.memory == Approx(0.5));
  CHECK(load.stalls == Approx(0.2));

  // Samples cut through the periods of the quota: 120 % and 80 % are a saturated service.
  for (const char* used : {"850000000\n", "1250000000\n"}) {
    machine.write("cgroup/cpuacct/db/cpuacct.usage", used);
    CHECK(machine.load().cpu == Approx(1));
  }
}

TEST_CASE("a pid file stands for a tree of processes, through their restarts") {
  Machine machine;
  const auto page = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  machine.watch({.name = "db", .path = machine.path("db.pid"), .memory_bytes = 10 * page});
  CHECK(machine.misses("there is no cgroup or pid file"));
  machine.write("db.pid", "");
  CHECK(machine.misses("does not begin with a process id"));
  machine.write("db.pid", "40\n/var/lib/db\n");
  CHECK(machine.misses("process 40 of the pid file"));

  machine.process(40, 1, 0);
  machine.process(30, 50, 0);
  machine.process(50, 40, 0);
  machine.process(60, 1, 0);
  CHECK_FALSE(machine.sample()->restarted);
  machine.process(30, 50, 90);
  machine.process(50, 40, 60, 5, 30);
  machine.process(60, 1, 100);
  const ServiceLoad load = machine.load();
  CHECK(load.cpu == Approx(0.5));  // three threads cannot use the fourth CPU
  CHECK(load.memory == Approx(0.3));
  CHECK(load.stalls == Approx(0.1));

  machine.process(40, 1, 9000, 6);
  const auto again = machine.sample();
  CHECK(again->restarted);
  CHECK_FALSE(again->load);
  CHECK(machine.load().cpu == 0);
}

TEST_CASE("memory that forks share counts once, or the doubt is told") {
  Machine machine;
  const auto page = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  machine.write("db.pid", "40\n");
  machine.watch({.name = "db", .path = machine.path("db.pid"), .memory_bytes = 10 * page});
  machine.process(40, 1, 0);
  machine.write("proc/40/status", "RssShmem:\t" + std::to_string(page / 1024) + " kB\n");
  CHECK(machine.sample()->doubts.empty());
  CHECK(machine.load().memory == Approx(0.2));

  machine.process(41, 40, 0);
  CHECK(machine.doubts("smaps_rollup"));
  CHECK(machine.load().memory == Approx(0.3));
  machine.write("proc/40/cgroup", "0::/db\n");
  machine.write("cgroup/db/cgroup.procs", "40\n41\n");
  machine.write("cgroup/db/memory.current", std::to_string(5 * page / 2));
  CHECK(machine.load().memory == Approx(0.25));

  const std::string half = std::to_string(page / 2048) + " kB\n";
  const std::string shares = "Pss_Anon: " + half + "Pss_Shmem: " + half;
  machine.write("proc/40/smaps_rollup", "Rss: 1048576 kB\n" + shares);
  machine.write("proc/41/smaps_rollup", shares);
  CHECK(machine.load().memory == Approx(0.2));
  // A tree of one GiB is measured in every third sample.
  machine.write("proc/41/smaps_rollup", "Pss_Anon: 0 kB\n");
  CHECK(machine.sample()->doubts.empty());
  CHECK(machine.load().memory == Approx(0.2));
  CHECK(machine.load().memory == Approx(0.1));
}

TEST_CASE("a process has the limits of its container") {
  Machine machine;
  const std::string limit = std::to_string(2 * sysconf(_SC_PAGESIZE));
  machine.write("db.pid", "40\n");
  machine.watch({.name = "db", .path = machine.path("db.pid")});
  machine.process(40, 1, 0);
  SUBCASE("in the node's own container") {
    machine.write("proc/40/cgroup", "0::/\n");
    machine.write("cgroup/memory.max", limit);
  }
  SUBCASE("in another container") {
    machine.write("proc/40/cgroup", "0::/../other\n");
    machine.write("cgroup/cgroup.procs", "7\n140\n");
    machine.write("cgroup/memory.max", "1\n");
    CHECK(machine.doubts("set cores= and memory="));
    machine.write("proc/40/root/sys/fs/cgroup/cgroup.procs", "40\n");
    machine.write("proc/40/root/sys/fs/cgroup/memory.max", limit);
  }
  SUBCASE("with cgroup v1, without a namespace") {
    machine.write("proc/40/cgroup", "4:memory:/docker/abc\n0::/docker/abc\n");
    machine.write("cgroup/memory/cgroup.procs", "7\n40\n");
    machine.write("cgroup/memory/memory.limit_in_bytes", limit);
  }
  CHECK(machine.sample()->doubts.empty());
  CHECK(machine.load().memory == Approx(0.5));
}

TEST_CASE("the machine's root group says nothing about a process") {
  Machine machine;
  machine.write("db.pid", "40\n");
  machine.watch({.name = "db", .path = machine.path("db.pid")});
  machine.process(40, 1, 0);
  machine.write("proc/40/cgroup", "0::/\n");
  machine.write("cgroup/cgroup.procs", "40\n");
  CHECK(machine.sample()->doubts.empty());
  machine.pressure("cgroup/io.pressure", 900, 0);
  CHECK(machine.load().stalls == 0);
}

TEST_CASE("a cgroup is found by its path, and a counter that it lacks is told") {
  Machine machine;
  SUBCASE("a container's root") {
    machine.write("cgroup/cgroup.procs", "40\n");
    machine.write("cgroup/cpu.stat", "usage_usec 0\n");
    machine.watch({.name = "db", .path = "/"});
    CHECK(machine.doubts("no counter of its memory"));
  }
  SUBCASE("only in v1's memory hierarchy") {
    machine.write("cgroup/memory/db/cgroup.procs", "40\n");
    machine.write("cgroup/memory/db/memory.usage_in_bytes", "1\n");
    machine.watch({.name = "db", .path = "/db"});
    CHECK(machine.doubts("no counter of its CPU time"));
  }
}

TEST_CASE("damaged files of a process or a cgroup give no numbers") {
  for (const char* text : {"", "1 (a", "1 (a) S 1 2 3", ")"}) {
    CHECK_FALSE(parse_process_stat(text));
  }
  for (const char* text : {"", "\n", "3-1", "1-", "a", "1,,2", "0-99999999999"}) {
    CHECK_FALSE(parse_cpu_list(text));
  }
  CHECK(parse_cpu_list("0-3,8\n") == 5);
  CHECK_FALSE(parse_stall_total("some avg10=0.00 total=5\n", "full"));
  CHECK_FALSE(parse_stall_total("some avg10=0.00 total=\n", "some"));
}

}  // namespace brigade::host::service_sampler_test
