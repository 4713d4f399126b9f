import { changes, refusal } from './api.js'
import { refreshes, useStale } from './freshness.js'
import { useEffect, useRef, useState } from './lib/preact.js'

/** @import { Refusal } from './api.js' */
/** @import { Silent } from './shapes.js' */

/**
 * The last answer, and the error of the last request if that failed. An error does not remove the answer before it.
 * @template T
 * @typedef {{data?: T, error?: Refusal}} Polled
 */

const retryTime = 2000 // ms
/** An answer is not live if the next one takes so many ms. */
const lateTime = 5000
/** After a costly request, the pause is so many times as long as the request was. */
const restFactor = 20
/** An answer is not live if the pause after it is longer, in ms. */
const longestPause = 15_000

/**
 * @typedef {object} Options
 * @property {boolean} [keep] show the answer of the old key until there is a new one
 * @property {number} [delay] ms to wait for the user to stop typing
 * @property {boolean} [costly] the daemon may read whole tables for this, so a large world is asked less often
 * @property {boolean} [final] the answer is about the past, and so does not get old
 */

/**
 * Loads something, and again after a pause. There is one request at a time and none while the tab is hidden, and the pause grows if the
 * daemon is slow. A new key starts over.
 * While the answer is not kept up to date, the head of the view or the inspector says since when.
 * @template T
 * @param {unknown[]} key
 * @param {() => Promise<T> | undefined} load returns undefined if there is nothing to ask
 * @param {number} pause in ms; 0: load only once, after each change by this page, and at Refresh
 * @param {Options} [options]
 * @returns {Polled<T>}
 */
export function usePoll(key, load, pause, { keep = false, delay = 0, costly = false, final = false } = {}) {
  const name = JSON.stringify(key)
  const [state, setState] = useState(/** @type {Polled<T> & {name?: string, at?: number, old?: boolean}} */ ({}))
  const latest = useRef(load)
  latest.current = load

  useEffect(() => {
    let ended = false, due = false
    let timer = setTimeout(poll, state.name === undefined ? 0 : delay)

    async function poll() {
      due = document.hidden
      if (due) return
      const at = Date.now(), start = performance.now()
      const late = setTimeout(() => ended || setState(last => ({ ...last, old: true })), lateTime)
      let wait = pause
      try {
        const data = await latest.current()
        if (costly && pause) wait = Math.max(pause, restFactor * (performance.now() - start))
        if (!ended) setState({ name, data, at, old: !pause || wait > longestPause })
        if (data === undefined) return
      } catch (thrown) {
        const error = refusal(thrown)
        if (!ended) setState(last => last.name === name ? { ...last, error, old: true } : { name, error })
        if (pause || error.status === 0 || error.status === 503) wait = Math.max(pause, retryTime)
      } finally {
        clearTimeout(late)
      }
      const took = performance.now() - start
      if (!ended && wait) timer = setTimeout(poll, Math.max(wait - took, Math.min(took, 3000)))
    }

    const resume = () => due && poll()
    document.addEventListener('visibilitychange', resume)
    return () => {
      ended = true
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', resume)
    }
  }, [name, pause, changes.use(), refreshes.use()])

  const shown = state.name === name ? state : { data: keep ? state.data : undefined }
  useStale(shown.data !== undefined && state.old && !final ? state.at : undefined)
  return shown
}

/**
 * Loads a list page by page. The first page is polled until the user asks for more. Refresh leads back to that page.
 * @template R
 * @param {unknown[]} key
 * @param {(after: string | undefined) => Promise<{rows: R[], next?: string, silent?: Silent[], skipped?: string[], reached?: string}>} load
 * @param {number} pause
 * @param {Pick<Options, 'costly'>} [options]
 */
export function usePages(key, load, pause, options = {}) {
  const name = JSON.stringify([key, refreshes.use()])
  /** @typedef {Awaited<ReturnType<typeof load>> & {at: number}} Page at is the time of the first page. */
  const [asked, setAsked] = useState(/** @type {{name: string, before: Page} | undefined} */ (undefined))
  if (asked && asked.name !== name) setAsked(undefined)
  const before = asked?.name === name ? asked.before : undefined
  const { data, error } = usePoll([name, before?.next], async () => {
    const at = before?.at ?? Date.now()
    const page = await load(before?.next)
    const skipped = [...new Set([...before?.skipped ?? [], ...page.skipped ?? []])]
    return { ...page, name, at, skipped, rows: [...before?.rows ?? [], ...page.rows] }
  }, before ? 0 : pause, { ...options, keep: true, delay: 150 })
  useStale(before?.at)

  const more = data?.next && data.name === name ? () => setAsked({ name, before: data }) : undefined
  const loading = !error && (data?.name !== name || data === before)
  const rows = data?.rows ?? before?.rows
  const reached = more && data?.reached
  return { rows, silent: data?.silent, skipped: data?.skipped, reached, error, more, loading, extended: !!before }
}

/** Runs what a button or form asks for, once at a time, and keeps its error. */
export function useAction() {
  const [state, setState] = useState(/** @type {{busy?: boolean, error?: Refusal}} */ ({}))
  const running = useRef(false)
  /** @param {() => Promise<unknown>} action */
  async function run(action) {
    if (running.current) return
    running.current = true
    setState({ busy: true })
    try {
      await action()
      setState({})
    } catch (thrown) {
      setState({ error: refusal(thrown) })
    }
    running.current = false
  }
  return { ...state, run }
}
