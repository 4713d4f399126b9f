/** @import { Container, MapZone } from '../shapes.js' */

/** @typedef {{name: string, tone: import('../parts.js').Tone}} State The tone is also a colour of style.css. */

/** @type {(name: string, tone: State['tone']) => State} */
const state = (name, tone) => ({ name, tone })
const asleep = state('asleep', ''), waking = state('waking', 'warn'), awake = state('awake', 'good')
const closing = state('falling asleep', 'accent'), tooLarge = state('too large', 'bad')

/** The states of a zone that is not asleep, in the order of the legend. */
export const states = [awake, waking, closing, tooLarge]

/** @type {Record<string, State | undefined>} */
const byPhase = { queued: waking, loading: waking, generating: waking, awake, closing, unloading: closing, toolarge: tooLarge }

/**
 * Returns the state of a zone, if its container is paged. The map lists no zone that is asleep and quiet.
 * @type {(container: Container | undefined, zone: MapZone | undefined) => State | undefined}
 */
export const stateOf = (container, zone) => container?.paged ? byPhase[zone?.phase ?? ''] ?? asleep : undefined
