import { type Entry } from './entry.js';
import type { Field } from './schema.js';
import type { View } from './view.js';
/** Shows a value that is on its way: what others say meanwhile is kept for when it is settled. Without a field it is the place. */
export declare function hold(e: Entry, f: Field | null, v: any): void;
export declare function release(view: View, e: Entry, f: Field | null, truth: Map<Field | null, any>, now: number): void;
