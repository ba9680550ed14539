import {ConnectionOptions} from 'node:tls';

export interface Options<Rate extends string = never> {
  timeoutMs?: number;
  undecided?: 'admit' | 'refuse';
  token?: string;
  tls?: ConnectionOptions;
  routeKeys?: boolean;
  reasons?: boolean;
  overloadStatuses?: number[];
  fallback?: string | string[];
  fallbackTls?: ConnectionOptions;
  /** By limit, a rate such as '100/m' that holds for each key in this process when no node decides. */
  localRates?: Record<string, Rate>;
}

/** Only a client with `localRates` decides by itself. Its type is `Client<string>`, and it returns `Decision<'client'>`. */
export type SourceOf<Rate> = Rate extends string ? 'client' : never;

export interface Decision<Source = never> {
  decided: boolean;
  admitted: boolean;
  remaining: number;
  retryAfterMs: number;
  resetAfterMs: number;
  source: 'local' | 'borrowed' | 'home' | 'strict' | 'shadow' | 'none' | Source;
  reservation: string | null;
  node: string | null;
  /** The limit had counted its id before. */
  repeated?: boolean;
  /** Names an undecided call for settle(). */
  call?: string;
  wantsReport?: boolean;
  /** Only for a middleware: a ceiling wants to know when the response begins. */
  route?: string;
  reserved?: number;
  reason?: 'empty' | 'blocked' | 'banned' | 'too_costly' | 'no_slot' | 'too_many_keys' | 'queue_full' | 'unavailable' | 'server_busy' | 'paused'
    | 'pool_busy';
}

export interface Decisions<Source = never> {
  decided: boolean;
  admitted: boolean;
  retryAfterMs: number;
  refusedBy: string | null;
  reason: NonNullable<Decision['reason']> | null;
  results: Decision<Source>[];
  headers: Record<string, string>;
}

export interface Settlement {
  settled: boolean;
  refunded: number;
  overdraft: number;
}

export type Key = string | number | bigint | Uint8Array;

export interface Asked {
  key?: Key;
  cost?: number;
  priority?: string;
}

export interface Asking {
  /** Cancels the call until it is decided. It then rejects with the signal's reason. */
  signal?: AbortSignal;
  /** In place of the client's option. */
  undecided?: 'admit' | 'refuse';
}

export type Outcome = 'ok' | 'overload' | 'ignore' | 'left';

export interface Call<Source = never> {
  readonly decision: Decision<Source>;
  status?: number;
  outcome?: Outcome;
  /** The real cost so far. It may be set many times. */
  cost?: number;
}

export interface Visitors {
  /** The request's X-Forwarded-For. */
  forwardedFor?: string | string[];
  /** How many proxies of yours stand before the application, or their address ranges. */
  proxies?: number | string | string[];
  ipv4Prefix?: number;
  ipv6Prefix?: number;
}

export function addressKey(address: string | null | undefined, settings?: Visitors): string;

export class RefusedError extends Error {
  /** With `localRates`, read it as a `Decision<'client'>`. */
  decision: Decision;
}

/** A gate has refused the request. Its middleware answers 503 in place of a failure. */
export class PoolBusy extends Error {
  readonly limit: string;
  status: 503;
}

export interface Gate {
  /** Resolves to the function that gives the place back, or rejects with PoolBusy. */
  enter(): Promise<() => void>;
  run<T>(work: () => T | Promise<T>): Promise<T>;
}

export class RequestError extends Error {
  code: string;
}

export class Client<Rate extends string = never> {
  constructor(nodes: string | string[], options?: Options<Rate>);
  readonly timeoutMs: number;
  readonly overloadStatuses: number[];
  readonly counts: {undecided: number; failovers: number; unsettled: number};
  acquire(limit: string, options?: Asked & Asking & {waitMs?: number; reserve?: boolean; id?: string; charge?: boolean}):
    Promise<Decision<SourceOf<Rate>>>;
  acquireAll(requests: (Asked & {limit: string; reserve?: boolean; id?: string})[], options?: Asking & {waitMs?: number}):
    Promise<Decisions<SourceOf<Rate>>>;
  peek(limit: string, options?: Asked): Promise<Decision<SourceOf<Rate>>>;
  throttle(key: Key, maxBurst: number, count: number, period: number, quantity?: number,
    options?: {ban?: {after: number; withinMs: number; forMs: number}; blockMs?: number}): Promise<Decision<SourceOf<Rate>>>;
  settle(decision: Decision<'client'>, cost?: number, options?: {outcome?: Outcome}): Promise<Settlement>;
  /** `cost`: the call's total so far. */
  renew(decision: Decision<'client'>, cost?: number): Promise<number>;
  pause(limit: string, forMs: number, options?: {key?: Key}): Promise<number>;
  reset(limit: string, key: Key): Promise<boolean>;
  call<T>(limit: string, work: (call: Call<SourceOf<Rate>>) => T | Promise<T>): Promise<T>;
  call<T>(limit: string, options: Asked & Asking & {waitMs?: number; reserve?: boolean},
    work: (call: Call<SourceOf<Rate>>) => T | Promise<T>): Promise<T>;
  gate(limit: string, size: number, options?: {name?: string}): Gate;
  begin(limit: string, decision: Decision<'client'>, begun?: number):
    (((outcome: Outcome, cost?: number) => Promise<void>) & {firstByte?: (outcome: Outcome) => void}) | undefined;
  undecided(): Decision<SourceOf<Rate>>;
  undecidedAll(requests: (Asked & {limit: string; reserve?: boolean; id?: string})[]): Decisions<SourceOf<Rate>>;
  flush(): Promise<void>;
  close(): Promise<void>;
}
