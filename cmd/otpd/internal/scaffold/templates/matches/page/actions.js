// Buttons that ask the server for something.

import { say } from './show.js'

/** @typedef {import('../gen/game').OwnPlayer} Me */

let isWaiting = false

/** Whether the answer to a click is still to come. */
export const isBusy = () => isWaiting

/**
 * Runs one action at a time, and once for a double click. An error is shown by session.js.
 * @param {import('./login.js').World} world
 * @param {HTMLElement} button
 * @param {(me: Me) => unknown} action
 */
export function onClick(world, button, action) {
  button.onclick = async event => {
    if (isWaiting || event.detail > 1) return

    isWaiting = true
    say('') // an error of the last action is out of date
    try {
      await action(await world.own('Player')) // a new session has a new Player
    } finally {
      isWaiting = false
    }
  }
}
