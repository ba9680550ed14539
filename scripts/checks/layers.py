"""Which room may include which, and libraries in one room each."""
import re

from common import ROOT, report, sources

ROOMS = {
    "base": set(),
    "adapt": {"base"},
    "bucket": {"base"},
    "forecast": {"base"},
    "gossip": {"base"},
    "raft": {"base"},
    "zones": {"base", "bucket"},
    "node": {"base", "adapt", "bucket", "forecast", "gossip", "raft"},
    "wire": {"base", "adapt", "bucket", "forecast", "gossip", "raft", "node", "zones"},
    "storage": {"base", "raft", "node", "gossip", "bucket"},
    "legacy": {"base", "bucket", "raft", "node", "wire", "storage"},
    "host": {"base"},
    "recording": {"base", "bucket"},
    "access": {"base"},
    "secure": {"base"},
    "transport": set(),
    "net": {"base", "wire", "node", "secure", "transport"},
    "api": {"base", "adapt", "access", "bucket", "node", "secure", "transport", "zones"},
    "envoy": {"base", "access", "bucket", "node", "api"},
    "sim": {"base", "adapt", "bucket", "forecast", "gossip", "raft", "node", "wire", "recording", "zones"},
}
# The node process and the client commands never include each other: only the entry point knows both.
ROOMS["app"] = set(ROOMS) - {"sim", "recording"}
ROOMS["cli"] = set(ROOMS) - {"app"}
ROOMS["program"] = {"base", "app", "cli"}
# The rooms of src/node: each may include itself and these.
NODE_ROOMS = {
    "types": set(),
    "store": {"types"},
    "lease": {"types"},
    "owner": {"types", "store"},
    "allocator": {"types", "store"},
    "leader": {"types", "store", "owner", "allocator"},
    "shard": {"types", "store", "owner", "allocator", "leader"},
    "cluster": {"types", "store", "lease", "leader", "shard"},
    "decide": {"types", "lease", "cluster"},
    "admin": {"types", "store", "lease", "owner", "allocator", "leader", "shard", "cluster", "decide"},
}
LIBRARIES = {
    "xxhash.h": {"base"},
    "utf8": {"base"},
    "absl/": {"base", "zones"},
    "capnp/": {"wire", "legacy"},
    "kj/": {"wire"},
    "rocksdb/": {"storage"},
    "asio": {"transport", "net", "api", "app", "cli"},
    "http_parser.h": {"api", "cli"},
    "nghttp2/": {"envoy"},
    "protozero/": {"envoy"},
    "yaml-cpp/": {"api"},
    "nlohmann/": {"api", "app", "cli", "envoy", "recording"},
    "zlib.h": {"recording"},
    "CLI/": {"app", "cli", "program", "sim"},
    "spdlog/": {"app"},
    "openssl/": {"access", "secure"},
    "sys/": {"transport", "host", "app", "cli", "net", "storage", "secure"},
    "thread": {"storage", "app", "cli", "net"},
    "mutex": {"storage", "app", "net", "zones"},
}
# What an include cannot show: (pattern, where it is forbidden, exceptions, the rule).
# The exceptions to the first validate, print or make up the declared fields.
FORBIDDEN = [
    (re.compile(r"\bmode [!=]= (bucket::)?Mode::k(Strict|Shared)|\bspread [!=]= (bucket::)?Spread::"), "",
     ("bucket/limit_kind.", "legacy/old_", "bucket/limit_spec.cc", "bucket/slot_spec.cc", "bucket/sliding_log.cc",
      "bucket/limit_defaults.cc", "api/http/json_",
      "sim/cluster/campaign.cc", "sim/cluster/loads.cc"),
     "only bucket::kind_of derives a limit's kind"),
    (re.compile(r"LimitKind|kind_of\(|StrictBatch|SpendAhead"), "node/shard/replica", (),
     "kinds of limit belong in ShardLeader"),
    (re.compile(r"\.replicas\b|\b(Replica|ShardLeader|OwnedBuckets)\b"), "node/decide/", (),
     "the path of a request reaches a leader only through LocalOwner"),
    (re.compile(r'#include "(?!sim/model/)'), "sim/model/", (), "the model shares no code with what it judges"),
    (re.compile(r"\bUsageTables\b|\.usage\(\)"), ("node/",),
     ("node/features/quotas/store/", "node/store/logged_buckets", "node/owner/prepaid_buckets"),
     "reach the frozen quotas of version 9 through quota_log.h"),
]
# Others may include only these headers of a fenced folder, each from the files that begin like this. "": any header.
FENCES = {
    "node/features/quotas/store/v9/": {"usage_tables.h": ("node/store/logged_buckets.h",)},
    "node/features/quotas/store/": {"quota_log.h": ("node/store/", "node/owner/"), "counter_tables.h": ("node/store/engine.h",),
                             "": ("node/features/quotas/owner/",)},
    "node/features/quotas/decide/quota_requests": {"": ("node/decide/",)},
    "node/features/quotas/owner/": {"quota_owner.h": ("node/owner/",)},
}
# The headers of each feature that the core of src/node includes. Each one more ties the two closer together.
DOORS = {
    "adaptive": "decide/price.h decide/priced_requests.h leader/reported_limits.h store/learned_limits.h",
    "allowance": "owner/allowances.h",
    "bans": "leader/ban_gate.h store/ban_table.h",
    "quotas": "decide/largest_users.h decide/quota_requests.h owner/quota_owner.h store/counter_tables.h store/quota_log.h store/v9/usage_tables.h",
    "regions": "cluster/region_map.h decide/deputies.h decide/held_advances.h leader/given_advances.h",
    "shedding": "decide/local_ceiling.h decide/server_ceilings.h",
    "sliding": "store/sliding_windows.h",
    "slots": "decide/slot_client.h leader/slot_server.h owner/slot_owner.h store/slot_marks.h",
    "waiting": "decide/waiter.h decide/waiters.h decide/waiting_counts.h leader/queue_server.h lease/queue_gate.h",
}
QUOTED = re.compile(r'^\s*#\s*include\s+"([^"]+)"')
ANGLED = re.compile(r"^\s*#\s*include\s+<([^>]+)>")


def in_room(path):
    """A feature's file counts as one of the room that its folder names: node/features/bans/leader/x.h as node/leader/x.h."""
    return [path[0], *path[3:]] if tuple(path[:2]) == ("node", "features") else list(path)


def allowed(here, target):
    """Whether a file of one folder may include one of another; both as an #include names them."""
    if here[0] == "node" and here[1] != "features" and target[:2] == ["node", "features"]:
        if "/".join(target[3:]) not in DOORS.get(target[2], "").split():
            return False
    for folder, gates in FENCES.items():
        if "/".join(target).startswith(folder) and not "/".join(here).startswith(folder):
            return any("/".join(name).startswith(gates.get(target[-1], ()) + gates.get("", ())) for name in (here, in_room(here)))
    here, target = in_room(here), in_room(target)
    if target[0] != here[0]:
        return target[0] not in ROOMS or target[0] in ROOMS[here[0]]
    if here[0] != "node" or len(here) == 2:  # node.h and node.cc compose all rooms of src/node
        return True
    return target[1] == here[1] or target[1] in NODE_ROOMS[here[1]]


def violations(root=ROOT):
    found = []
    for path in sources(folders=("src", "sim"), root=root):
        here = path.relative_to(root / "src" if path.is_relative_to(root / "src") else root).parts
        room = here[0]
        for number, line in enumerate(path.read_text().splitlines(), 1):
            place = f"{path.relative_to(root)}:{number}"
            name, code = "/".join(here), line.split("//")[0]
            found += [f"{place}: {rule}" for pattern, where, exceptions, rule in FORBIDDEN
                      if "/".join(in_room(here)).startswith(where) and not name.startswith(exceptions) and pattern.search(code)]
            quoted, angled = QUOTED.match(line), ANGLED.match(line)
            if quoted:
                if not allowed(here, quoted.group(1).split("/")):
                    found.append(f"{place}: {'/'.join(here[:-1])} may not include {quoted.group(1)}")
            elif angled:
                for prefix, rooms in LIBRARIES.items():
                    name = angled.group(1)
                    hit = name == prefix if prefix in ("thread", "mutex") else name.startswith(prefix)
                    if hit and room not in rooms:
                        found.append(f"{place}: <{name}> belongs in {', '.join(sorted(rooms))}")
    return found


if __name__ == "__main__":
    report("layers", violations())
