"""What envoy_reference compares: files that are right and wrong, and calls. Who differs names the row of
docs/reference/envoy.md, 'Differences', that says so."""

from dataclasses import dataclass

HOUR, DAY = 3, 4


@dataclass
class Descriptor:
    entries: list
    limit: tuple = None  # an override: requests and unit
    hits: int = None


@dataclass
class Call:
    domain: str
    descriptors: list
    hits: int = 0
    times: int = 1
    differs: str = ""


def of(*entries, **more):
    """A descriptor of `key=value` texts."""
    return Descriptor([entry.partition("=")[::2] for entry in entries], **more)


def call(domain, *descriptors, **more):
    """A text is a descriptor of one entry."""
    return Call(domain, [of(one) if isinstance(one, str) else one for one in descriptors], **more)


def rule(fields):
    return f"domain: wrong\ndescriptors:\n  - {{key: k, {fields}}}\n"


def limit(fields):
    return rule(f"rate_limit: {{{fields}}}")


MEANS_NOTHING = "a known field where it means nothing, or twice"
TYPES = "a number in quotes"
JOINED = "the same once joined by `_`"
METADATA = "`metadata`"
DOTS = "begins with a dot"

# name: text, or texts of several files; and how they differ, if they do.
FILES = {
    "a domain alone": ("domain: other\n", ""),
    "descriptors that are not there": ("domain: other\ndescriptors:\n", ""),
    "a unit in any case": (limit("unit: MiNuTe, requests_per_unit: 5"), ""),
    "a value that is a number": (rule("value: 404"), ""),
    "a limit that is not there": (rule("rate_limit: "), ""),
    "anchors": ("domain: other\ndescriptors:\n  - {key: a, rate_limit: &l {unit: day, requests_per_unit: 5}}\n"
                "  - {key: b, rate_limit: *l}\n", ""),
    "no domain": ("descriptors: [{key: a}]\n", ""),
    "an empty domain": ("domain: ''\n", ""),
    "an empty file": ("", ""),
    "no YAML": ("domain: [\n", ""),
    "a tab": ("domain: a\ndescriptors:\n\t- key: a\n", ""),
    "a list in place of fields": ("- domain: a\n", ""),
    "a key of another name": ("domain: a\ndescriptor: []\n", ""),
    "a key of another name below": (limit("unit: day, request_per_unit: 5"), ""),
    "a key that is a number": (rule("5: a"), ""),
    "a list of texts": ("domain: a\ndescriptors: [a, b]\n", ""),
    "descriptors that are no list": ("domain: a\ndescriptors: {key: a}\n", ""),
    "no key": ("domain: a\ndescriptors: [{value: a}]\n", ""),
    "no unit": (limit("requests_per_unit: 5"), ""),
    "a unit that is none": (limit("unit: fortnight, requests_per_unit: 5"), ""),
    "the unit UNKNOWN": (limit("unit: unknown, requests_per_unit: 5"), ""),
    "less than nothing": (limit("unit: day, requests_per_unit: -1"), ""),
    "part of a request": (limit("unit: day, requests_per_unit: 1.5"), ""),
    "more than 32 bits": (limit("unit: day, requests_per_unit: 4294967296"), ""),
    "unlimited with a unit": (limit("unit: day, unlimited: true"), ""),
    "a flag that is none": (rule("shadow_mode: perhaps"), ""),
    "the same descriptor twice": ("domain: a\ndescriptors: [{key: a, value: b}, {key: a, value: b}]\n", ""),
    "the same domain twice": ({"a": "domain: a\n", "b": "domain: a\n"}, ""),
    "one file of two is wrong": ({"a": "domain: a\n", "b": "domain: b\ndescriptors: [{}]\n"}, ""),
    "replaces itself": (limit("unit: day, name: a, replaces: [{name: a}]"), ""),
    "replaces nothing": (limit("unit: day, replaces: [{name: ''}]"), ""),
    "shares a threshold without a pattern": (rule("value: v, share_threshold: true"), ""),
    "a field where it means nothing": (rule("unit: day"), MEANS_NOTHING),
    "a field twice": ("domain: a\ndomain: b\n", MEANS_NOTHING),
    "a number in quotes": (limit("unit: day, requests_per_unit: '5'"), TYPES),
    "a value with a point": (rule("value: 1.5"), TYPES),
    "keys that are the same once joined": ("domain: a\ndescriptors: [{key: a_b, value: c}, {key: a, value: b_c}]\n", JOINED),
    "metadata": (rule("metadata: {brigade: {burst: 5}}"), METADATA),
    "a file that begins with a dot": ({".a": "domain: [\n"}, DOTS),
    "a file in a folder below": ({"b/a": "domain: [\n"}, ""),
}

RULES = {"rules": """
domain: rules
descriptors:
  - {key: client, rate_limit: {unit: hour, requests_per_unit: 3, name: clients}}
  - {key: client, value: known, rate_limit: {unit: hour, requests_per_unit: 5}}
  - {key: client, value: free}
  - {key: closed, rate_limit: {unit: hour, requests_per_unit: 0}}
  - {key: silent, rate_limit: {unit: hour}}
  - {key: open, rate_limit: {unlimited: true, name: open}}
  - {key: shadow, shadow_mode: true, rate_limit: {unit: hour, requests_per_unit: 2}}
  - {key: second, rate_limit: {unit: second, requests_per_unit: 1000}}
  - {key: minute, rate_limit: {unit: minute, requests_per_unit: 1000}}
  - {key: day, rate_limit: {unit: day, requests_per_unit: 2}}
  - {key: week, rate_limit: {unit: week, requests_per_unit: 2}}
  - {key: month, rate_limit: {unit: month, requests_per_unit: 2}}
  - {key: year, rate_limit: {unit: year, requests_per_unit: 2}}
  - {key: joined, rate_limit: {unit: hour, requests_per_unit: 5}}
  - {key: joined_a, rate_limit: {unit: hour, requests_per_unit: 5}}
  - {key: measured, detailed_metric: true, value_to_metric: true, rate_limit: {unit: hour, requests_per_unit: 2}}
""", "nested": """
domain: nested
descriptors:
  - key: tenant
    rate_limit: {unit: hour, requests_per_unit: 4}
    descriptors:
      - {key: path, rate_limit: {unit: hour, requests_per_unit: 3}}
      - {key: path, value: /login, rate_limit: {unit: hour, requests_per_unit: 1}}
  - key: tenant
    value: big
    descriptors:
      - {key: path, value: /login, rate_limit: {unit: hour, requests_per_unit: 2}}
""", "patterns": """
domain: patterns
descriptors:
  - {key: file, value: img*, rate_limit: {unit: hour, requests_per_unit: 2}}
  - {key: file, value: img/a*, rate_limit: {unit: hour, requests_per_unit: 9}}
  - {key: file, value: img/exact, rate_limit: {unit: hour, requests_per_unit: 3}}
  - {key: file, rate_limit: {unit: hour, requests_per_unit: 5}}
  - {key: shared, value: img*, share_threshold: true, rate_limit: {unit: hour, requests_per_unit: 3}}
  - key: above
    value: img*
    share_threshold: true
    descriptors: [{key: size, rate_limit: {unit: hour, requests_per_unit: 2}}]
  - {key: middle, value: a*z, rate_limit: {unit: hour, requests_per_unit: 2}}
  - {key: 'any*', rate_limit: {unit: hour, requests_per_unit: 2}}
""", "replaces": """
domain: replaces
descriptors:
  - {key: all, rate_limit: {unit: hour, requests_per_unit: 1, name: usual}}
  - {key: paid, rate_limit: {unit: hour, requests_per_unit: 3, name: better, replaces: [{name: usual}]}}
  - {key: staff, rate_limit: {unlimited: true, replaces: [{name: usual}, {name: better}]}}
""", "quota": """
domain: quota
descriptors:
  - {key: model, quota_mode: true, rate_limit: {unit: hour, requests_per_unit: 1}}
"""}

REFUSED = "a refused request"
BESIDE = "0 hits after a descriptor"
EMPTY = "0 hits when nothing is left"
ABOVE = "`hits_addend` above what is left"
PATTERN = "`*`"
QUOTA = "`quota_mode`"
SENT = "a limit that Envoy sends along"

CALLS = {
    "a client of its own": call("rules", "client=a", times=5),
    "another client": call("rules", "client=b"),
    "a client with rules of its own": call("rules", "client=known", times=6),
    "a rule without a limit": call("rules", "client=free"),
    "a value that is empty": call("rules", "client=", times=4),
    "values of any text": call("rules", "client=\u00e4 /?:*_", times=4),
    "no rule": call("rules", "nobody=a"),
    "no such domain": call("nowhere", "client=a"),
    "nothing is admitted": call("rules", "closed=a", times=2),
    "a limit without a number": call("rules", "silent=a"),
    "unlimited": call("rules", "open=a", times=2),
    "shadow mode": call("rules", "shadow=a", times=4),
    "shadow mode beside a limit": call("rules", "shadow=b", "client=c", times=4, differs=REFUSED),
    "each unit": call("rules", "second=a", "minute=a", "day=a", "week=a", "month=a", "year=a"),
    "a day": call("rules", "day=b", times=4),
    "settings of metrics": call("rules", "measured=a", times=3),
    "hits of a request": call("rules", "client=d", hits=2),
    "hits of a descriptor": call("rules", of("client=e", hits=3), of("client=known2", hits=1), hits=2),
    "hits of nothing": call("rules", of("client=f", hits=0), times=5),
    "hits above what is left": call("rules", of("client=g", hits=2), times=3, differs=ABOVE),
    "refused for another limit": call("rules", "client=h", "closed=a", times=4, differs=REFUSED),
    "hits of nothing when all is used": call("rules", of("day=c", hits=2), of("day=c", hits=0), differs=BESIDE),
    "hits of nothing in the next call": call("rules", of("day=c", hits=0), differs=EMPTY),
    "more hits than there may be": call("rules", "day=d", hits=4294967295, differs=ABOVE),
    "a long value": call("rules", "client=" + 3000 * "x", times=4),
    "many descriptors without a limit": call("rules", *(f"nobody={i}" for i in range(100))),
    "many limits": call("rules", *(f"client=many{i}" for i in range(32))),
    "more limits": call("rules", *(f"client=more{i}" for i in range(33))),
    "a key with a line": call("rules", "joined_a=b"),
    "a value with a line": call("rules", "joined=a_b", differs=JOINED),
    "the same limit twice": call("rules", "client=i", "client=i"),
    "no domain": call("", "client=a"),
    "no descriptor": call("rules"),
    "no entry": call("rules", of()),

    "one level": call("nested", "tenant=a", times=5),
    "two levels": call("nested", of("tenant=a", "path=/"), times=4),
    "two levels, a known value": call("nested", of("tenant=a", "path=/login"), times=2),
    "more levels than rules": call("nested", of("tenant=a", "path=/login", "more=a")),
    "a level that has no limit": call("nested", "tenant=big"),
    "no way back": call("nested", of("tenant=big", "path=/")),
    "the second level alone": call("nested", "path=/login"),
    "another order": call("nested", of("path=/login", "tenant=a")),

    "a pattern": call("patterns", "file=img/b", times=3),
    "another value of a pattern": call("patterns", "file=img/c", times=3),
    "the first pattern of two": call("patterns", "file=img/abc"),
    "an exact value before a pattern": call("patterns", "file=img/exact", times=4),
    "no pattern": call("patterns", "file=doc"),
    "a pattern without more": call("patterns", "file=img"),
    "a shared threshold": call("patterns", "shared=img/a", times=2),
    "a shared threshold, another value": call("patterns", "shared=img/b", times=2),
    "a shared threshold above": call("patterns", of("above=img/a", "size=1"), times=2),
    "a shared threshold above, another value": call("patterns", of("above=img/b", "size=1")),
    "a shared threshold above, another below": call("patterns", of("above=img/b", "size=2")),
    "a star in the middle": call("patterns", "middle=abz", differs=PATTERN),
    "a star in a key": call("patterns", "anybody=a", differs=PATTERN),

    "a limit that another replaces": call("replaces", "all=a", "paid=a", times=4),
    "not replaced": call("replaces", "all=b", times=2),
    "replaced by no limit": call("replaces", "all=c", "paid=c", "staff=c", times=2),

    "a quota": call("quota", "model=a", times=3, differs=QUOTA),

    "a limit that is sent along": call("rules", of("client=j", limit=(2, HOUR)), times=4),
    "a limit that is sent along, no rule": call("rules", of("nobody=j", limit=(2, HOUR)), times=3),
    "a limit of a day that is sent along": call("rules", of("nobody=k", limit=(2, DAY)), differs=SENT),
    "a limit that is sent along for shadow mode": call("rules", of("shadow=j", limit=(1, HOUR)), times=2),
    "a limit of nothing that is sent along": call("rules", of("client=k", limit=(0, HOUR))),
    "a limit that is sent along, no such domain": call("nowhere", of("client=j", limit=(1, HOUR)), times=2),
}

# A rule that changes, and how often it is asked then.
CHANGING = """
domain: changing
descriptors:
  - {key: client, rate_limit: {unit: hour, requests_per_unit: %d}}
  - {key: all, value: x, rate_limit: {unit: day, requests_per_unit: %d}}
"""
CHANGES = ((2, 2), (5, 4), (1, 1))

# With MERGE_DOMAIN_CONFIG.
MERGED = {"a": "domain: merged\ndescriptors: [{key: a, rate_limit: {unit: hour, requests_per_unit: 1}}]\n",
          "b": "domain: merged\ndescriptors: [{key: b, rate_limit: {unit: hour, requests_per_unit: 2}}]\n"}
# With SHADOW_MODE.
SHADOWED = {"both files": call("merged", "a=a", "b=a", times=3), "the second": call("merged", "b=b", times=3)}

ENTRIES = '"descriptors": [{"entries": [{"key": "%s", "value": "json"}]}]}'
JSON = {
    "admitted and refused": ('{"domain": "rules", ' + ENTRIES % "day", 3),
    "unlimited": ('{"domain": "rules", ' + ENTRIES % "open", 1),
    "no rule": ('{"domain": "rules", ' + ENTRIES % "nobody", 1),
    "fields by their other names": ('{"domain": "rules", "hits_addend": 2, ' + ENTRIES % "measured", 1),
    "a number as a text": ('{"domain": "rules", "hitsAddend": "2", ' + ENTRIES % "client", 1),
    "a limit that is sent along": ('{"domain": "rules", "descriptors": [{"entries": [{"key": "a", "value": "json"}], '
                                   '"limit": {"requestsPerUnit": 2, "unit": "HOUR"}}]}', 3),
    "no domain": ("{" + ENTRIES % "client", 1),
    "a field that is none": ('{"domains": "rules", ' + ENTRIES % "client", 1),
    "no JSON": ("domain: rules", 1),
    "nothing": ("", 1),
}
