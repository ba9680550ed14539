import type {Client} from './client.js';
import type {Limit, Options} from './middleware.js';

export function rateLimit(options: Options & {client: Client; limit?: string; key?: Limit['key'];
  graceMs?: number}): (request: any, response: any, next: (error?: unknown) => void) => Promise<void>;
