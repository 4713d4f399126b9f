// Which way the Y axis of the map points. The schema does not say how a game draws its world.
import { signal } from '../signal.js'

const key = 'otpd-y-up'
const up = signal(localStorage.getItem(key) === 'true')

/** Whether larger values of Y are higher on the screen. The browser remembers it. */
export const yUp = {
  use: up.use,
  /** @param {boolean} value */
  set(value) {
    localStorage.setItem(key, String(value))
    up.set(value)
  },
}
