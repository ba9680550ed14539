import type {Options} from './middleware.js';

export function rateLimit<Rate extends string = never>(options: Options<Rate>): (request: any, reply: any, done: (error?: any) => void) => void;

/** For one route. A request that it refuses is not billed by the quotas of the limiters before it. */
export const routeLimit: typeof rateLimit;

/** Reports the request's total cost so far to a limit with `reserve` or `used`. It may be called many times. */
export function setUsed(request: object, limit: string, cost: number): void;
