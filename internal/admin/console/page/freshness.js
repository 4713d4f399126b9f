// Says since when the view or the inspector has not been live. Polls report to the region that they are in, so a view
// that uses usePoll and bar has nothing to do for this.
import { clock, date } from './format.js'
import { createContext, h, html, useContext, useLayoutEffect, useState } from './lib/preact.js'
import { signal } from './signal.js'

/** @import { Content } from './lib/preact.js' */

/** Counts the user's wishes to load everything again. */
export const refreshes = signal(0)

export const refresh = () => refreshes.set(refreshes.value + 1)

/** Returns a list of the times, in ms, of the answers in a region that are not kept up to date. */
const newTimes = () => signal(/** @type {number[]} */ ([]))

const staleTimes = createContext(newTimes()) // the default is for what belongs to the whole page

/**
 * A part of the page with its own Freshness.
 * @param {{content: Content}} props
 */
export function Region({ content }) {
  const [value] = useState(newTimes)
  return h(staleTimes.Provider, { value }, content)
}

/**
 * Tells the region that a component shows old data.
 * @param {number | undefined} since in ms; undefined while the data is live
 */
export function useStale(since) {
  const times = useContext(staleTimes)
  useLayoutEffect(() => {
    if (since === undefined) return undefined
    times.set([...times.value, since])
    return () => times.set(times.value.toSpliced(times.value.indexOf(since), 1))
  }, [since])
}

/** Shows nothing while the region is live. */
export function Freshness() {
  const times = useContext(staleTimes).use()
  if (!times.length) return null

  const since = new Date(Math.min(...times))
  const text = since.toDateString() === new Date().toDateString() ? clock(since.getTime()) : date(since.toISOString())
  return html`<span class="stale row" role="status">
    <span class="tag warn">Not live since ${text}</span><button class="small" onClick=${refresh}>Refresh</button>
  </span>`
}
