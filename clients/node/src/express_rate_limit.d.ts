import type {Client} from './client.js';

export class BrigadeStore {
  constructor(client: Client<string>, options?: {prefix?: string; declared?: string});
  readonly prefix: string;
  readonly localKeys: boolean;
  init(options: any): void;
  increment(key: string): Promise<{totalHits: number; resetTime: Date | undefined}>;
  get(key: string): Promise<{totalHits: number; resetTime: Date | undefined}>;
  decrement(key: string): Promise<void>;
  resetKey(key: string): Promise<void>;
}
