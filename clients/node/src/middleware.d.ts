import type {Client, Decisions, Key, SourceOf} from './client.js';

type OfRequest<T> = (request: any) => T | Promise<T>;

export interface Limit {
  name: string;
  /** Who is limited, for a limit with `per: key`. */
  key?: OfRequest<Key | string[] | null | undefined>;
  cost?: number | OfRequest<number>;
  priority?: string | OfRequest<string | undefined>;
  /** `cost` is an estimate, and the handler reports the real cost by setUsed(). A 3xx or 4xx without a real cost is free. */
  reserve?: boolean;
  /** The real cost, when the response has ended. If it returns none, the last report counts. It implies `reserve`. */
  used?: (request: any, response: any) => number | undefined | Promise<number | undefined>;
  /** What this limit does not count, as in the middleware's own `skip`. */
  skip?: Skip | Skip[];
  /** Such as '-tokens': this limit shows in X-RateLimit-Limit-tokens, -Remaining-tokens and -Reset-tokens, and not in the plain set. */
  suffix?: string;
  /** False leaves this limit out of RateLimit, RateLimit-Policy and X-RateLimit-*. */
  headers?: boolean;
}

export type Skip = string | OfRequest<boolean>;

export interface Options<Rate extends string = never> {
  client: Client<Rate>;
  limit?: string;
  key?: Limit['key'];
  limits?: Limit[];
  /** Paths such as '/health' or '/static/*', methods, and functions of the request. */
  skip?: Skip | Skip[];
  /** Whether responses get RateLimit and RateLimit-Policy. */
  headers?: boolean;
  /** Whether they get X-RateLimit-Limit, -Remaining and -Reset. With 'unix', Reset is a Unix time in seconds. */
  xRateLimit?: boolean | 'unix';
  /**
   * The body of a refusal: text, bytes, or what JSON can hold. In Fastify, also a stream or a Response. Or a handler of the framework,
   * which finds the status and headers set. An error goes to the application's error handler, whose 500 becomes the default refusal.
   */
  refusal?: (request: any, decisions: Decisions<SourceOf<Rate>>) => unknown;
  /** Names the request's kind for a ceiling, in place of the router's pattern. */
  route?: OfRequest<string | undefined>;
  /** Pools of node-pg, or Fastify's `app.pg`. Each gets a gate, which orders the requests that wait for a connection, and refuses those that wait too long. */
  pools?: object[];
  /** Whose request it is, at a gate. It may be asked before the login has ended. Without one, or if it fails, the visitor's address counts. */
  customer?: Limit['key'];
  /** How long a handler whose visitor has left keeps its slots without answering. */
  graceMs?: number;
  /** The process may be frozen once it has answered, so a response ends only after its settlement. Always on in AWS Lambda. */
  serverless?: boolean;
}
