import type {Options} from './middleware.js';

export function rateLimit(options: Options): (request: any, reply: any, done: (error?: any) => void) => void;
