import type { Game, Own, Thing } from './schema.js';
import type { Session } from './world.js';
type ClassName<G extends Game> = string & keyof G['classes'];
/**
 * Returns what `select` makes of an object, and renders again only when that result changes. Results are compared by
 * their contents, so a selector may build a new array or object. Without a selector the result is a frozen copy of the
 * object, which is new after each change. The result is undefined while there is no object, and once it has left.
 */
export declare function useObject<G extends Game, O extends Thing, T = Readonly<O>>(world: Session<G> | undefined, object: O | undefined, select?: (object: Readonly<O>) => T): T | undefined;
/** Is `useObject` for the object of a class that this client owns. In a new session, it finds the new object. */
export declare function useOwn<G extends Game, K extends ClassName<G>, T = Readonly<Own<G['classes'][K]>>>(world: Session<G> | undefined, type: K, select?: (object: Readonly<Own<G['classes'][K]>>) => T): T | undefined;
/** Is `useObject` for the list of all objects of a class that are in view. The selector may read their fields. */
export declare function useAll<G extends Game, K extends ClassName<G>, T = readonly Readonly<G['classes'][K]>[]>(world: Session<G> | undefined, type: K, select?: (objects: readonly Readonly<G['classes'][K]>[]) => T): T;
export {};
