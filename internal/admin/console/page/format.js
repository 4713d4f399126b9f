// Numbers, times and values as text.

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const fine = new Intl.NumberFormat('en', { maximumFractionDigits: 1 })
const clockTime = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' })
const fullTime = new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' }) // Swedish dates are ISO 8601

/** A number that is too large to have all its digits says so. @param {number} n */
export const count = n =>
  (Math.abs(n) > Number.MAX_SAFE_INTEGER ? '≈' : '') + (Math.abs(n) < 10 ? fine : whole).format(n)

/** @type {(n: number, noun: string) => string} */
export const counted = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`

/** @param {number} n */
export const bytes = n => n < 1e3 ? `${whole.format(n)} B` : n < 1e6 ? `${count(n / 1e3)} kB` : n < 1e9 ? `${count(n / 1e6)} MB` : `${count(n / 1e9)} GB`

/** @param {number} ms */
export function duration(ms) {
  const s = ms / 1000
  if (s < 1) return `${count(ms)} ms`
  if (s < 120) return `${whole.format(s)} s`
  if (s < 7200) return `${whole.format(s / 60)} min`
  return s < 172800 ? `${whole.format(s / 3600)} h` : `${whole.format(s / 86400)} days`
}

/** @param {string} time */
export const age = time => duration(Math.max(1000, Date.now() - Date.parse(time)))

/** Returns the local time of day. @param {string | number} time */
export const clock = time => clockTime.format(new Date(time))

/** Returns the local date and time. @param {string} time */
export const date = time => fullTime.format(new Date(time))

/** @param {string} time */
export const weekdayAndDate = time => `${new Date(time).toLocaleDateString('en', { weekday: 'short' })} ${date(time)}`

/** Returns the end of an id, because ids that were made at about the same time begin alike. @param {string} id */
export const short = id => id.length > 12 ? id.slice(-6) : id

/** @param {{id: string, class?: string, name?: string}} object */
export const title = object => inOrder(object.name ?? '') || `${object.class ?? ''} ${short(object.id)}`.trim()

/**
 * Returns a field's value as JSON that is easier to read: with spaces, and without quotes around plain keys.
 * @param {unknown} value
 * @returns {string}
 */
export function show(value) {
  if (value === undefined) return 'unset'
  if (Array.isArray(value)) return `[${value.map(show).join(', ')}]`
  if (!isRecord(value)) return quote(value)
  return `{${entries(value).join(', ')}}`
}

/**
 * Escapes invisible characters, such as the one that reverses the text after it.
 * @param {string} text
 */
export const visible = text => text.replaceAll(/\p{Cf}/gu,
  c => c.split('').map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join(''))

/**
 * Is visible for names and prose. It escapes only what reorders text, because emoji and some scripts need joiners.
 * @param {string} text
 */
export const inOrder = text => text.replaceAll(/[\u202a-\u202e\u2066-\u2069]/g, visible)

/** @param {unknown} value */
const quote = value => visible(JSON.stringify(value))

/** @param {Record<string, unknown>} value */
const entries = value => Object.entries(value).map(([key, v]) => `${/^\w+$/.test(key) ? key : quote(key)}: ${show(v)}`)

/**
 * Is show, but with a line for each entry of a map or struct that does not fit into a narrow column.
 * @param {unknown} value
 */
export function showLines(value) {
  const text = show(value)
  return text.length > 26 && isRecord(value) ? entries(value).join('\n') : text
}

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
export const isRecord = value =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !exact.isRawJSON?.(value)

const exact = /** @type {JSON & {rawJSON(text: string): unknown, isRawJSON(value: unknown): boolean}} */ (JSON)

/**
 * Parses JSON. An integer that a number would round becomes raw JSON, which show and JSON.stringify write as it was.
 * @type {(text: string) => any}
 */
export const parseExactly = text => JSON.parse(text, /[^\d.]\d{16}/.test(` ${text}`) ? keepInteger : undefined)

/** @type {(key: string, value: unknown, context?: {source?: string}) => unknown} */
function keepInteger(_, value, { source = '' } = {}) {
  return /^-?\d{16,}$/.test(source) && String(value) !== source ? exact.rawJSON(source) : value
}

/** @type {(a: unknown, b: unknown) => boolean} */
export const same = (a, b) => JSON.stringify(a) === JSON.stringify(b)

/**
 * Returns an old and a new value as text, without the entries of a map or struct that are the same in both.
 * @type {(before: unknown, after: unknown) => [string, string]}
 */
export function difference(before, after) {
  if (!isRecord(before) || !isRecord(after)) return [show(before), show(after)]
  /** @type {(a: Record<string, unknown>, b: Record<string, unknown>) => string} */
  const only = (a, b) => {
    const changed = Object.entries(a).filter(([key, v]) => !Object.hasOwn(b, key) || !same(v, b[key]))
    const text = show(Object.fromEntries(changed))
    return changed.length === Object.keys(a).length ? text : `${text.slice(0, -1)}${changed.length ? ', ' : ''}…}`
  }
  return [only(before, after), only(after, before)]
}

/**
 * Reports whether one of the texts contains what the user has typed, in any case.
 * @type {(typed: string | undefined, ...texts: (string | undefined)[]) => boolean}
 */
export const matches = (typed, ...texts) => !typed || texts.some(text => text?.toLowerCase().includes(typed.toLowerCase()))
