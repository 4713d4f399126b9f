// What a user has typed into a form, as a tree that follows a type of the schema. The daemon checks every value again; checking here
// puts the error beside the part that is wrong.
import { isRecord, show } from './format.js'

/** @import { Type } from './shapes.js' */

/**
 * @typedef {object} Draft
 * @property {Type} type
 * @property {string} key the name of a member, or the key of an entry
 * @property {string} text of a value without parts, or the JSON of a large one
 * @property {Draft[]} [parts]
 * @property {boolean} [json] it is edited as JSON
 * @property {string} [error]
 */

/** A list or map with more elements is edited as JSON. */
const mostParts = 40

/** @type {(type: Type, value?: unknown, key?: string) => Draft} */
export function draftOf(type, value = type.zero, key = '') {
  const { elem, members } = type
  if (type.kind === 'struct') {
    return { type, key, text: '', parts: (members ?? []).flatMap(m => m.type ? draftOf(m.type, isRecord(value) ? value[m.name] : undefined, m.name) : []) }
  }
  if (!elem) return { type, key, text: String(value) }
  const entries = Object.entries(value ?? {})
  if (entries.length > mostParts) return { type, key, json: true, text: JSON.stringify(value, null, 1) }
  return { type, key, text: '', parts: entries.map(([k, v]) => draftOf(elem, v, type.kind === 'map' ? k : '')) }
}

/** Takes back the first choice among allowed texts, so that the user has to make one. @type {(draft: Draft) => Draft} */
export function unchosen(draft) {
  const choices = draft.type.kind === 'string' ? draft.type.one_of : undefined
  return { ...draft, text: choices && choices.length > 1 ? '' : draft.text, parts: draft.parts?.map(unchosen) }
}

/**
 * Returns the value of a draft, and sets the errors of its parts.
 * @param {Draft} draft
 * @returns {unknown}
 */
export function valueOf(draft) {
  draft.error = undefined
  try {
    if (draft.json) return JSON.parse(draft.text, keepDigits)
    return draft.parts ? composite(draft.type, draft.parts) : scalar(draft.type, draft.text)
  } catch (error) {
    draft.error = error instanceof Error ? error.message : String(error)
    return undefined
  }
}

/** @type {(draft: Draft) => boolean} */
export const hasError = draft => !!draft.error || !!draft.parts?.some(hasError)

/**
 * Keeps an integer that a number would round as text, which the daemon accepts.
 * @type {(key: string, value: unknown, context?: {source?: string}) => unknown}
 */
const keepDigits = (_, value, context) => !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? '') ? context?.source : value

/** @type {(type: Type, parts: Draft[]) => unknown} */
function composite(type, parts) {
  const values = parts.map(valueOf)
  if (type.kind !== 'struct') checkLength(type, parts.length, 'entries')
  if (type.kind !== 'struct' && type.kind !== 'map') return values
  const twice = parts.find((p, i) => parts.findIndex(q => q.key === p.key) < i)
  if (twice) throw new Error(`The key ${show(twice.key)} is there twice.`)
  return Object.fromEntries(parts.map((p, i) => [p.key, values[i]]))
}

/** @type {(type: Type, text: string) => unknown} */
function scalar(type, text) {
  if (type.kind === 'bool') return text === 'true'
  if (type.kind === 'string') {
    checkLength(type, new TextEncoder().encode(text).length, 'bytes')
    return text
  }
  text = text.trim()
  if (type.kind.startsWith('float')) {
    if (/^(NaN|-?Infinity)$/.test(text)) return text
    if (text === '' || !Number.isFinite(Number(text))) throw new Error('Enter a number.')
    checkRange(type, Number(text), Number)
    return Number(text)
  }
  const bits = Number(type.kind === 'duration' ? 64 : /^u?int(\d+)$/.exec(type.kind)?.[1])
  if (!bits) return text
  if (!/^-?\d+$/.test(text)) throw new Error('Enter a whole number.')
  const span = 1n << BigInt(bits), least = type.kind.startsWith('u') ? 0n : -span / 2n
  checkRange({ min: type.min ?? least, max: type.max ?? least + span - 1n }, BigInt(text), BigInt)
  return Number.isSafeInteger(Number(text)) ? Number(text) : text
}

/** @type {(limits: {min?: unknown, max?: unknown}, n: number | bigint, parse: (text: string) => number | bigint) => void} */
function checkRange({ min, max }, n, parse) {
  if (min !== undefined && n < parse(String(min))) throw new Error(`The minimum is ${min}.`)
  if (max !== undefined && n > parse(String(max))) throw new Error(`The maximum is ${max}.`)
}

/** @type {(type: Type, n: number, unit: string) => void} */
function checkLength(type, n, unit) {
  if (n < (type.min_len ?? 0)) throw new Error(`Too short: ${n} of at least ${type.min_len} ${unit}.`)
  if (n > (type.max_len ?? Infinity)) throw new Error(`Too long: ${n} of at most ${type.max_len} ${unit}.`)
}
