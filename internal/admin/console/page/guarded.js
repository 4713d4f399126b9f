// A dialog for a change of something that others can change at the same time.
import { same } from './format.js'
import { h, html, useState } from './lib/preact.js'
import { Ask, dialog, note, trouble } from './parts.js'
import { usePoll } from './poll.js'

/** @import { Content } from './lib/preact.js' */
/** @typedef {Parameters<typeof Ask>[0]} AskProps */

/**
 * @template S the state of what is changed, or null if there is no such thing
 * @typedef {object} Guard
 * @property {S} [seen] what the page showed when the dialog was opened. The default is the first answer of load
 * @property {() => Promise<S>} load returns what is in force
 * @property {(state: S) => unknown} [identity] the part of a state that counts as a change. The default is all of it
 * @property {(state: S) => Content} show
 * @property {(state: S) => boolean} [possible] whether the action makes sense in a state
 * @property {(value: (name: string) => string, seen: S) => Promise<string>} action has to tell the daemon what was seen
 */

/**
 * Is Ask, but keeps showing what is in force. If that is not what the operator saw, the action waits until the operator
 * has confirmed the new state. The daemon refuses the action if the state changes before the dialog knows.
 * @template S
 * @param {Guard<S> & Omit<AskProps, 'action'>} props
 */
function Guarded({ seen, load, identity = state => state, show, possible = () => true, action, content, ...rest }) {
  const { data, error } = usePoll([], load, 2000, { costly: true })
  const [accepted, accept] = useState(seen)
  if (accepted === undefined && data !== undefined) accept(data)

  const present = data === undefined ? accepted : data
  const known = present !== undefined && accepted !== undefined
  const changed = known && !same(identity(present), identity(accepted))
  const confirm = known && possible(present) &&
    html`<button type="button" class="small" onClick=${() => accept(present)}>I have read it</button>`

  return h(Ask, {
    ...rest,
    content: [
      trouble(error),
      changed && note('warn', html`This has changed since you looked. Below is what is in force now. ${confirm}`),
      known && show(present),
      content,
    ],
    disabled: !known || changed || !possible(present),
    action: value => action(value, /** @type {S} */ (accepted)),
  })
}

/**
 * Opens such a dialog.
 * @template S
 * @param {Guard<S> & Omit<AskProps, 'action'>} props
 */
export function askGuarded(props) {
  dialog.set(h(/** @type {typeof Guarded<S>} */ (Guarded), props))
}
