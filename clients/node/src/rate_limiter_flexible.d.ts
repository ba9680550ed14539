import type {Client} from './client.js';

// What it returns is the library's own RateLimiterCompatibleAbstract.
export function brigadeLimiter(library: any,
  options: {
    client: Client<string>;
    points: number;
    duration: number;
    keyPrefix?: string;
    declared?: string;
    blockDuration?: number;
    insuranceLimiter?: any;
    rejectIfRedisNotReady?: boolean;
    execEvenly?: boolean;
    execEvenlyMinDelayMs?: number;
    inMemoryBlockOnConsumed?: number;
    inMemoryBlockDuration?: number;
  }): any;
