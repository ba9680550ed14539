// The parts of the HTTP API's replies that the page reads. docs/openapi.yaml has all of them.

export type Kind = 'admitted' | 'refused' | 'would_refuse';
export type Amounts = Record<Kind, number>;

/** The use of a server's resources, from 0 to 1. */
export type Server = Record<'cpu' | 'memory' | 'network' | 'stalls', number>;

export interface Member {
  id: string;
  name: string;
  state: string;
  draining: boolean;
  guest: boolean;
  votes: number;
  region: string;
  zone: string;
  addresses: {http: string};
  load: {memory_bytes: number, net_in_bps: number, net_out_bps: number, server_request_ms: number | null, offered_per_s: number, pressed: boolean,
         sync_ms: number, clock_offset_ms: number, server: Server};
  troubles: ('overloaded' | 'slow_disk' | 'slow_loop' | 'slow_network' | 'wrong_clock' |
             'undecided' | 'unknown_limits' | 'wrong_tokens' | 'other_users' | 'no_users' | 'cluster_key' | 'exposed_key')[];
  unknown_limit?: string;
}

export interface Shard {
  id: number;
  leader: string | null;
  leader_since_s: number;
  term: number;
  voters: string[];
  learners: string[];
  problems: {member: string, problem: string}[];
}

export type Bucket = {
  node: string, offered_per_s: number, level?: number, size?: number,
  requests?: Record<`${Kind}_total`, number>, lent_to?: {node: string, total: number}[],
} & Partial<Record<`${Kind | 'lent' | 'borrowed'}_total`, number>>;

/** A bucket's totals at a time. Without `bucket`, all were 0. */
export type Reading = {bucket?: Bucket, at: number};

/** That of `node` for borrowing from `peer`. */
export interface Breaker {
  node: string;
  peer: string;
  state: 'closed' | 'open' | 'half_open';
}

export interface Slots {
  in_flight: number;
  in_use: number;
  allowed: number;
  keys: number;
  waiting: number;
  unknown: number;
  expired_total: number;
  pinned: boolean;
  latency_ms: number | null;
}

export interface Adapt {
  min: number;
  max: number;
  now: null | {
    limit: number, why: string, reason: string, since_move_s: number, overload_part: number,
    latency_ms: number | null, unloaded_latency_ms: number | null, allowed_latency_ms: number | null,
  };
  watch: null | {name: string, state: string, problem: string | null, cpu: number, memory: number, network: number, stalls: number};
}

export interface Ceiling {
  node: string;
  rate_per_s: number | null;
  cause: string | null;
  why: string;
  since_s: number | null;
  latency_ms: number | null;
  server: Server;
  problem: string | null;
  idle: boolean;
  gates?: {full: boolean, refused_per_s: number}[];
}

export type Waiting = {requests: number, longest_ms: number};

export interface Limit {
  name: string;
  buckets: Bucket[];
  /** Only CL.THROTTLE lacks this field. */
  kind?: string;
  per?: string | null;
  rate?: string;
  window?: string | null;
  sliding?: boolean;
  spread?: boolean;
  shadow?: boolean;
  configured?: {burst: number};
  effective?: {burst: number};
  slots?: Slots;
  adapt?: Adapt;
  ceilings?: Ceiling[];
  waiting?: Waiting;
  pause?: {ends_ms: number};
}

export type Loan = {lender: string, borrower: string, total: number, rate: number};
export type MeasuredBucket = Bucket & Amounts & {asked: number, lent: number, borrowed: number, loans: Loan[]};

/** A limit with its rates now, and its tokens of the last hour. */
export interface MeasuredLimit extends Limit {
  buckets: MeasuredBucket[];
  now: Amounts;
  /** As `now`, but in requests. */
  requests: Amounts;
  hour: Amounts;
}

export interface ClusterEvent {
  at_ms: number;
  from: string | null;
  to: string | null;
  member: string | null;
  shards?: number[];
  node?: string;
  who?: string;
  limit?: string | null;
  key?: string | null;
}

export interface Status {
  as_of_ms: number;
  node: {name: string, version: string, uptime_s: number};
  cluster: {name: string, members: Member[]};
  shards: Shard[];
  limits_incomplete?: boolean;
  clock_wait?: string;
  limits: Limit[];
  limits_total: number;
  throttle?: Limit;
  breakers?: {opened: Breaker[]};
  events: ClusterEvent[];
  /** Added by the page: the search that `limits` includes, and how many limits match it. */
  searched?: string;
  found_total?: number;
  /** Added by the page: why a limit of the address is not in `limits`. */
  missing?: Map<string, string>;
  /** Added by the page: the last reading of each bucket before this one. */
  before?: Map<string, Reading>;
}

export interface ClusterHistory {
  members: {id: string, state: string, since_ms: number | null}[];
  events: ClusterEvent[];
  limits: ({name: string} & Amounts)[];
  limits_total?: number;
  throttle?: {admitted: number, refused: number};
}

export type Rates = Record<`${Kind}_per_s`, number>;
export type Point = {from_ms: number, until_ms: number} & Rates;
export interface Shares {
  nodes: string[];
  samples: {at_ms: number, burst: number, sizes: number[]}[];
}
export interface ServerHistory {
  node: string;
  samples: {at_ms: number, admitted_per_s: number, ceiling_per_s: number | null}[];
}
export type LevelField = 'limit' | 'used' | 'latency_ms' | 'unloaded_latency_ms';
export type Level = {at_ms: number} & Record<LevelField, number | null>;
export interface LimitHistory {
  points: (Point & {requests: Rates})[];
  shares?: Shares;
  servers?: ServerHistory[];
  levels?: Level[];
}

export interface Terms {
  plan?: string | null;
  rate?: string | null;
  burst?: number | null;
  sliding?: boolean;
  in_flight?: number | null;
  exempt?: boolean;
  blocked?: boolean;
  starts_on?: number | string;
  time_zone?: string;
}

export interface Declaration {
  plans?: Record<string, Terms>;
  keys?: Record<string, Terms | string>;
  match?: (Terms & {range?: string, prefix?: string})[];
  ban?: {after: number, within: string, for: string, grow?: number, max?: string};
  max_pause?: string;
}

export interface Authored {
  author: string;
  reason: string;
  expires_ms: number;
}

export interface Override extends Terms, Authored {
  key?: string;
  node?: string | null;
  pin?: number | null;
  min?: number | null;
  max?: number | null;
  freeze?: boolean;
  no_lend?: boolean;
  plan_missing?: boolean;
  layer?: string;
  layers?: Override[];
}

export interface Refused {
  keys: {key: string, refused: number, cut?: boolean}[];
}

export interface Bans {
  bans: {key: string | null, hash: string, ends_ms: number, pause?: 'key' | 'limit'}[];
  next: string | null;
}

export interface Usage {
  source: 'windows' | 'sketch';
  window: {begins_ms: number, ends_ms: number};
  notes: string[];
  keys: {
    key: string | null, hash: string | null, used: number, error: number, quota: number | null,
    remaining: number | null, runs_out_ms: number | null, cut?: boolean,
    credit?: number, credit_used?: number, overage?: number,
  }[];
  withheld?: number;
}

export type KeyUse = Usage['keys'][number];

/** What the page last found out about the limits with a window. */
export interface Checked {
  /** The busiest come first. */
  names: string[];
  withheld: Map<string, number>;
  /** How many of `names` were left out or did not answer. */
  unchecked: number;
  /** How many limits were not even listed. They may have a window. */
  unlisted: number;
  at: number;
  /** The changes of the cluster that the page had seen by then. */
  changes: number;
  fresh?: boolean;
}

/** The keys that have used most of their quota, in `ranked` limits. */
export interface Nearest {
  keys: (KeyUse & {limit: string})[];
  ranked: number;
  at: number;
}

export interface Explanation {
  limit: string;
  state: string;
  summary: string;
  shadow: boolean;
  as_of_ms: number;
  terms: null | Terms & {source: string, pattern: string | null, window: string | null, override: Authored | null, overage?: number};
  left: null | {
    remaining: number | null, next_in_ms: number | null, full_in_ms: number | null, window_ends_ms: number | null,
    slots: number | null, free_slots: number | null, credit?: number,
  };
  use?: {
    used: number, error: number, quota: number | null, previous: number | null, credit?: number, credit_used?: number, overage?: number,
    previous_overage?: number, terms?: {quota: number | null}, previous_terms?: {quota: number | null},
  };
  ban: null | {ends_ms: number};
  pause?: {ends_ms: number};
  waiting?: Waiting;
  last_refusal: null | {at_ms: number, reason: string, cost: number, node: string, shadow: boolean, by?: string | null};
  refusals_since_ms: number;
  silent_nodes: string[];
  decided_by: {shard: number, leader: string | null};
}

/** A reply's body, or what went wrong. With both, the value is old or incomplete. */
export type Reply<T> = {value?: T, problem?: string, code?: string};
