import type { Schema } from './schema.js';
/**
 * The first difference that makes two schemas incompatible, or undefined.
 *
 * A schema from the first release of `otpd schema ts` has no keywords and no exact limits. Then only what decides the meaning of
 * the bytes is compared.
 */
export declare function difference(server: Schema<unknown>, own: Schema<unknown>): string | undefined;
