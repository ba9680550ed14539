import type {Options} from './middleware.js';

export function rateLimit(options: Options): (request: any, response: any, next: (error?: unknown) => void) => Promise<void>;
