import { type Link } from './link.js';
/** Visits the daemon that the one on `from` has named. If that fails, the session stays where it is. */
export declare function visit(from: Link, to: string, ticket: Uint8Array): Promise<void>;
