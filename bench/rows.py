"""The rows of bench/run, by name and number."""
import argparse
from collections.abc import Callable
from dataclasses import dataclass

import backup_rows
import balancer_rows
import caller_rows
import client_rows
import cluster_rows
import envoy_rows
import forecast_rows
import goodput_rows
import guest_rows
import import_rows
import keyed_rows
import modest_rows
import overload_rows
import paid_rows
import partner_rows
import pause_rows
import prediction_rows
import program_rows
import redis_rows
import region_rows
import replay_rows
import simulate_rows
import simulated_rows
import size_rows
import sliding_rows
import tenant_rows
import tls_rows
import usage_rows
import waiting_rows
import web_rows
import window_rows
from measure import Line


@dataclass(frozen=True)
class Row:
    number: int
    name: str
    measure: Callable[[argparse.Namespace], list[Line]]
    about: str


ROWS = {row.name: row for row in (
    Row(1, "hot-key", redis_rows.row_1, "one key at one node, pipelined, beside the script"),
    Row(2, "round-trip", redis_rows.row_2, "one key at one node, not pipelined, beside `INCR`"),
    Row(3, "in-process", program_rows.row_3, "the time and the allocations of a decision in the process"),
    Row(4, "lease", program_rows.row_4, "the round trip of a token lease, beside a TCP ping-pong"),
    Row(5, "strict", cluster_rows.row_5, "strict decisions a second, beside etcd's puts"),
    Row(6, "rate-memory", redis_rows.row_6, "memory for each key of a limit with a rate, beside the script"),
    Row(13, "simulator", program_rows.row_13, "the speed of the simulator"),
    Row(15, "idle", cluster_rows.row_15, "CPU and memory of an idle node"),
    Row(16, "tls", tls_rows.row_16, "CPU with TLS, and the memory of a connection"),
    Row(17, "envoy", envoy_rows.row_17, "Envoy's calls, beside envoyproxy/ratelimit with Redis"),
    Row(18, "envoy-late", envoy_rows.row_18, "replies that come too late for Envoy"),
    Row(19, "many-limits", size_rows.row_19, "time and memory to apply 9,999 limits"),
    Row(20, "envoy-reload", envoy_rows.row_20, "the pause when one of many Envoy rules changes"),
    Row(21, "many-keys", keyed_rows.row_21, "CPU for a decision with a million keys, beside the script"),
    Row(22, "fixed-rate", keyed_rows.row_22, "latency and disk bytes at 5,000 requests/s, while leaders rotate"),
    Row(23, "quota-memory", keyed_rows.row_23, "memory and restart of a node with many keys of a quota"),
    Row(24, "lower-burst", keyed_rows.row_24, "halving the burst of 500,000 slow keys"),
    Row(25, "adaptive", overload_rows.row_25, "goodput behind adaptive limits, beside Envoy's adaptive concurrency"),
    Row(26, "backup", backup_rows.row_26, "backup and restore of a million keys"),
    Row(27, "simulate", simulate_rows.row_27, "`brigade simulate` on a million lines"),
    Row(28, "usage", usage_rows.row_28, "`brigade usage` of a million keys"),
    Row(29, "large-request", pause_rows.row_29, "the pause from one request of the largest size, on each port"),
    Row(30, "new-window", window_rows.row_30, "the pause when a window of a million keys begins; needs the `release` build"),
    Row(31, "warnings", forecast_rows.row_31, "a backtest of the forecast warnings; needs `BRIGADE_TRACES`"),
    Row(32, "billing-days", window_rows.row_32, "CPU for a decision with 31 billing days, beside one calendar"),
    Row(33, "regions", region_rows.row_33, "requests that are decided in the customer's region"),
    Row(34, "overload", goodput_rows.row_34, "decisions a second at up to ten times the capacity, beside the script"),
    Row(35, "prediction", prediction_rows.row_35, "periodic jobs in three regions, with and without `bucket.predict`"),
    Row(36, "paid", paid_rows.row_36, "CPU and disk bytes of a paid request, beside durable Redis"),
    Row(37, "paid-soak", paid_rows.row_37, "memory and disk during 20 minutes of paid requests at full load"),
    Row(38, "import", import_rows.row_38, "`brigade plan import` of 100,000 customers"),
    Row(39, "clients", client_rows.row_39, "CPU of the client packages, with and without routing of keys"),
    Row(40, "failover", client_rows.row_40, "the Python client's calls when a node is killed"),
    Row(41, "utilisation", replay_rows.row_41, "recorded traffic, beside one central bucket; needs `BRIGADE_TRACES`"),
    Row(42, "random-services", simulated_rows.row_42, "adaptive limits in front of 200 simulated services"),
    Row(43, "traffic", simulated_rows.row_43, "simulated traffic between up to 490 nodes"),
    Row(44, "servers", balancer_rows.row_44, "three servers in trouble, with and without a gate, beside nginx's `least_conn` and HAProxy's `maxconn`"),
    Row(45, "partner", partner_rows.row_45, "workers share a provider's window of tokens, beside a Redis script, while nodes restart and crash"),
    Row(46, "waiters", waiting_rows.row_46, "CPU with 10,000 waiters beside 100, and a fast limit with `queue`"),
    Row(47, "modest-rate", modest_rows.row_47, "CPU and latency at 2,000 requests/s, beside Redis"),
    Row(48, "guests", guest_rows.row_48, "the start, CPU and memory of 50 guests beside three storage nodes"),
    Row(49, "tenants", tenant_rows.row_49, "50 tenants share a rate through a rolling restart, two with backlogs"),
    Row(50, "callers", caller_rows.row_50, "CPU of the Python and Node clients, beside `limits` and rate-limiter-flexible on Redis"),
    Row(51, "web", web_rows.row_51, "CPU and latency of FastAPI, Flask and Express at 10 and 200 requests/s, beside their libraries on Redis"),
    Row(52, "sliding", sliding_rows.row_52, "CPU and memory of a sliding window, beside the moving window of `limits` on Redis"),
    Row(53, "sliding-partner", sliding_rows.row_53, "workers use a partner's quota of requests, while nodes restart and crash"),
)}


def row_of(word: str) -> Row:
    for row in ROWS.values():
        if word in (row.name, str(row.number)):
            return row
    raise argparse.ArgumentTypeError(f"no such row: {word}; --list shows them")
