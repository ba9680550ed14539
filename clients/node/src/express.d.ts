import type {Client} from './client.js';
import type {Limit, Options} from './middleware.js';

export function rateLimit<Rate extends string = never>(options: Options<Rate> & {client: Client<Rate>; limit?: string; key?: Limit['key'];
  graceMs?: number}): (request: any, response: any, next: (error?: unknown) => void) => Promise<void>;

/** For one route. A request that it refuses is not billed by the quotas of the limiters before it. */
export const routeLimit: typeof rateLimit;
