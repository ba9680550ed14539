import type {Options} from './middleware.js';

export function rateLimit<Rate extends string = never>(options: Options<Rate>): (request: any, reply: any, done: (error?: any) => void) => void;

/** For one route. A request that it refuses is not billed by the quotas of the limiters before it. */
export const routeLimit: typeof rateLimit;
