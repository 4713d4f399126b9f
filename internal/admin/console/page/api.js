// The admin API: docs/operations/admin-api.md. A view may keep further routes in its own file, with get and change.
import { parseExactly } from './format.js'
import { signal } from './signal.js'

/** @import * as T from './shapes.js' */
/** @typedef {Record<string, string | number | boolean | undefined>} Query Empty values are left out. */

/** Who is logged in: null if nobody, undefined until the daemon has answered. */
export const operator = signal(/** @type {T.Operator | null | undefined} */ (undefined))
/** When the daemon stopped answering; 0 while it answers. */
export const awaySince = signal(0)
/** Counts this page's changes, so that all views reload after one. */
export const changes = signal(0)

const tokenKey = 'otpd-token'
const timeout = 30_000 // ms
/** The daemon is away if a request is so many ms old, and no other has been answered meanwhile. */
const silence = 4000
/** The time of the last answer by this browser's clock, in ms. */
let heardAt = 0

/** An answer with an error status. The status is 0 if there was no answer. */
export class Refusal extends Error {
  /**
   * @param {number} status
   * @param {string} message
   */
  constructor(status, message) {
    super(message)
    this.status = status
  }
}

/** @type {(error: unknown) => Refusal} */
export const refusal = error => error instanceof Refusal ? error : new Refusal(-1, error instanceof Error ? error.message : String(error))

/**
 * @param {string} method
 * @param {string} path
 * @param {Query} query
 * @param {unknown} [body] a Blob is sent as it is, and anything else as JSON
 * @param {number} [patience] in ms
 * @returns {Promise<any>} the JSON of the answer, or a Blob if that is a CSV file
 */
export async function request(method, path, query, body, patience = timeout) {
  const url = new URL(`../api/v1/${path}`, location.href) // relative, for a proxy that adds a prefix
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined && value !== '') url.searchParams.set(name, String(value))
  }
  const token = localStorage.getItem(tokenKey)
  const headers = new Headers(token ? { Authorization: `Bearer ${token}` } : {})
  if (body !== undefined) headers.set('Content-Type', 'application/json')
  const sentAt = Date.now()
  const away = () => awaySince.set(awaySince.value || sentAt)
  const watchdog = setTimeout(() => heardAt < sentAt && !document.hidden && away(), silence)
  const sent = body instanceof Blob ? body : JSON.stringify(body)
  let answer, file, text
  try {
    answer = await fetch(url, { method, headers, body: sent, cache: 'no-store', signal: AbortSignal.timeout(patience) })
    if (answer.headers.get('Content-Type')?.startsWith('text/csv')) file = await answer.blob() // text would lose its byte-order mark
    text = file ? '' : await answer.text()
  } catch {
    // The same as a proxy's page of errors, below.
  }
  clearTimeout(watchdog)
  const fromDaemon = answer?.ok || answer?.headers.get('Content-Type')?.includes('json')
  if (!answer || text === undefined || !fromDaemon && answer.status >= 502) {
    away()
    throw new Refusal(0, method === 'GET' || query.dry_run ? 'The daemon does not answer.' : 'The daemon did not answer, so the outcome is unknown. The audit log will show it.')
  }
  heardAt = Date.now()
  awaySince.set(0)
  answeredAt = Date.parse(answer.headers.get('Date') ?? '') || answeredAt
  if (answer.ok) return text ? parseExactly(text) : file
  if (answer.status === 401 && token === localStorage.getItem(tokenKey)) operator.set(null)
  throw new Refusal(answer.status, fromDaemon ? JSON.parse(text).error : `${answer.status}: ${text.slice(0, 200)}`)
}

/** The time of the last answer by the daemon's clock, in ms. */
export let answeredAt = 0

/** @type {(path: string, query?: Query) => Promise<any>} */
export const get = (path, query = {}) => request('GET', path, query)

/** @type {(method: string, path: string, body?: unknown, query?: Query) => Promise<any>} */
export const change = (method, path, body, query = {}) =>
  request(method, path, query, body).finally(() => changes.set(changes.value + 1))

const part = encodeURIComponent

/**
 * Takes the token of a printed link out of the address, so that it is not shared with a link to a view.
 * @param {string} view the address that replaces the link
 * @returns {URLSearchParams | undefined} all parameters of the link
 */
export function takeToken(view) {
  const link = new URLSearchParams(location.hash.slice(1))
  const token = location.hash.startsWith('#token=') && link.get('token')
  if (!token || !/^[\w.~-]+$/.test(token)) return undefined

  localStorage.setItem(tokenKey, token)
  history.replaceState(null, '', view)
  operator.set(undefined)
  return link
}

// All tabs share the token, so a new link or a login in one tab counts for the others.
addEventListener('storage', e => e.key === tokenKey && operator.set(undefined))

/** Reports whether this browser has come by a printed link, and not by a password. */
export const hasLink = () => localStorage.getItem(tokenKey)?.startsWith('otpd-login-') === false

/** @param {T.Login} login */
export async function logIn(login) {
  /** @type {T.LoggedIn} */
  const answer = await request('POST', 'login', {}, login)
  localStorage.setItem(tokenKey, answer.token)
  operator.set(answer.operator)
}

export async function logOut() {
  await request('POST', 'logout', {}).catch(() => {}) // this browser forgets the token in any case
  localStorage.removeItem(tokenKey)
  operator.set(null)
}

const roles = ['viewer', 'moderator', 'support', 'developer']

/**
 * Reports whether the operator has a role or a stronger one. The daemon decides; this only disables what it would refuse.
 * @param {T.Role} role
 */
export function may(role) {
  const own = operator.value?.role ?? ''
  return role === 'designer' ? own === role || own === 'developer' : roles.indexOf(own) >= roles.indexOf(role)
}

/** Returns the role for a button that sets a field. Support may set only some, and the daemon says which. */
export const setter = () => may('support') ? 'support' : 'developer'

/** @type {() => Promise<T.Operator>} */
export const me = () => get('me')
/** @type {() => Promise<T.Status>} */
export const status = () => get('status')
/** @type {() => Promise<T.Schema>} */
export const schema = () => get('schema')
/** @type {() => Promise<T.ClientSchemas>} */
export const clientSchemas = () => get('schema/clients')
/** @type {(query: Query) => Promise<T.AuditLog>} */
export const audit = query => get('audit', query)

/** @type {(query: Query) => Promise<T.Found>} */
export const objects = query => get('objects', query)
/** @type {(query: Query) => Promise<T.Found>} */
export const tree = query => get('tree', query)
/** @type {(id: string) => Promise<T.Object>} */
export const object = id => get(`objects/${part(id)}`, { player: true })
/** @type {(id: string, body: T.SetRequest) => Promise<T.Changed>} */
export const set = (id, body) => change('PATCH', `objects/${part(id)}`, body)
/** @type {(id: string, body: T.CallRequest) => Promise<T.Called>} */
export const call = (id, body) => change('POST', `objects/${part(id)}/calls`, body)

/** @type {(path: string, body: T.AddRequest) => Promise<any>} */
const add = (path, body) => body.dry_run ? request('POST', path, {}, body) : change('POST', path, body)
/** @type {(id: string, body: T.AddRequest) => Promise<T.AddedToOne>} */
export const addToOne = (id, body) => add(`objects/${part(id)}/additions`, body)
/** @type {(body: T.AddRequest) => Promise<T.AddedToMany>} */
export const addToMany = body => add('additions', body)
/** @type {(id: string) => Promise<T.ObjectDeletion>} */
export const previewObjectDeletion = id => request('DELETE', `objects/${part(id)}`, { dry_run: true })
/** @type {(id: string, seen: string) => Promise<T.ObjectDeletion>} */
export const deleteObject = (id, seen) => change('DELETE', `objects/${part(id)}`, undefined, { seen })

/** @type {(query: Query) => Promise<T.SessionList>} */
export const sessions = query => get('sessions', query)
/** @type {(query: Query) => Promise<T.SessionEnds>} */
export const sessionEnds = query => get('sessions/ended', query)
/** @type {(player: string) => Promise<T.Eyes>} */
export const eyes = player => get(`sessions/${part(player)}/eyes`)
/** @type {(id: string, limit: number) => Promise<T.Viewers>} */
export const viewers = (id, limit) => get(`objects/${part(id)}/viewers`, { limit })
/** @type {(player: string, id: string) => Promise<T.Why>} */
export const why = (player, id) => get('why', { player, object: id })
/** @type {(body: T.Say) => Promise<T.Reached>} */
export const say = body => change('POST', 'say', body)
/** @type {(body: T.Kick) => Promise<T.Reached>} */
export const kick = body => change('POST', 'kick', body)

/** @type {(query: Query) => Promise<T.AccountList>} */
export const accounts = query => get('accounts', query)
/** @type {(id: string) => Promise<T.Account>} */
export const account = async id => {
  const found = await get(`accounts/${part(id)}`)
  if (found.warning) throw new Refusal(409, found.warning) // the name leads to several players
  return found
}
/** @type {(id: string) => Promise<T.AccountObjects>} */
export const accountObjects = id => get(`accounts/${part(id)}/objects`)
/** @type {(id: string, query: Query) => Promise<T.PlayerRecord>} */
export const record = (id, query) => get(`accounts/${part(id)}/record`, query)
/** @type {(id: string, body: T.NewNote) => Promise<T.AccountRef>} */
export const addNote = (id, body) => change('POST', `accounts/${part(id)}/notes`, body)
/** @type {(id: string, note: string) => Promise<T.AccountRef>} */
export const removeNote = (id, note) => change('DELETE', `accounts/${part(id)}/notes/${part(note)}`)
/** @type {(id: string, body: T.NewResetCode) => Promise<T.ResetCode>} */
export const resetCode = (id, body) => change('POST', `accounts/${part(id)}/reset`, body)
/** @type {(id: string, login: T.ExternalLogin) => Promise<T.Account>} */
export const linkLogin = (id, login) => change('POST', `accounts/${part(id)}/logins`, login)
/** @type {(id: string, login: T.ExternalLogin, seen: number) => Promise<T.Account>} seen counts the logins. */
export const unlinkLogin = (id, { issuer, subject }, seen) =>
  change('DELETE', `accounts/${part(id)}/logins`, undefined, { issuer, subject, seen })

/** @typedef {{reason: string, until?: string} | null} Terms Of a ban, a mute or a maintenance; null for none. */

/** Names what the operator saw, so that the daemon refuses to change anything else. @param {Terms} terms */
const saw = terms => ({ seen: terms ? `${terms.until ?? 'forever'} ${terms.reason}` : 'none' })

/** @type {(id: string, body: T.NewBan, shorten: boolean, seen: Terms) => Promise<T.Account>} */
export const ban = (id, body, shorten, seen) =>
  change('PUT', `accounts/${part(id)}/ban`, body, { keep_longer: !shorten, ...saw(seen) })
/** @type {(id: string, seen: Terms) => Promise<T.Account>} */
export const unban = (id, seen) => change('DELETE', `accounts/${part(id)}/ban`, undefined, saw(seen))
/** @type {(id: string) => Promise<T.Muted>} */
export const muted = id => get(`accounts/${part(id)}/mute`)
/** @type {(id: string, body: T.NewMute, shorten: boolean, seen: Terms) => Promise<T.Muted>} */
export const mute = (id, body, shorten, seen) =>
  change('PUT', `accounts/${part(id)}/mute`, body, { keep_longer: !shorten, ...saw(seen) })
/** @type {(id: string, seen: Terms) => Promise<T.Muted>} */
export const unmute = (id, seen) => change('DELETE', `accounts/${part(id)}/mute`, undefined, saw(seen))
/** @type {(id: string, seen: Terms) => Promise<T.FreedLogins>} */
export const freeLogins = (id, seen) => change('DELETE', `accounts/${part(id)}/ban/logins`, undefined, saw(seen))
/** @type {(query: Query) => Promise<T.SanctionList>} */
export const bans = query => get('bans', query)
/** @type {(query: Query) => Promise<T.SanctionList>} */
export const mutes = query => get('mutes', query)

/** @type {(query: Query) => Promise<T.Messages>} */
export const messages = query => get('messages', query)
/** @type {(body: T.MessagesRequest) => Promise<T.ChangedMessages>} */
export const retryMessages = body => change('POST', 'messages/retry', body)
/** @type {(body: T.MessagesRequest) => Promise<T.ChangedMessages>} */
export const dropMessages = body => change('POST', 'messages/drop', body)

/** @type {() => Promise<T.Maintenance>} */
export const maintenance = () => get('maintenance')
/** @type {(body: T.NewMaintenance, seen: Terms) => Promise<T.Maintenance>} */
export const startMaintenance = (body, seen) => change('PUT', 'maintenance', body, saw(seen))
/** @type {(seen: Terms) => Promise<T.Maintenance>} */
export const endMaintenance = seen => change('DELETE', 'maintenance', undefined, saw(seen))

/** For a request about all belongings of an account. @type {typeof request} */
const slow = (method, path, query, body) => request(method, `accounts/${path}`, query, body, 150_000)
const countChange = () => changes.set(changes.value + 1)
/** @type {(id: string) => Promise<T.AccountExport>} */
export const exportAccount = id => slow('GET', `${part(id)}/export`, { stored: true })
/** @type {(id: string) => Promise<T.AccountDeletion>} */
export const previewDeletion = id => slow('DELETE', part(id), { dry_run: true })
/** @type {(id: string, seen?: string) => Promise<T.AccountDeletion>} */
export async function deleteAccount(id, seen) {
  try {
    /** @type {T.AccountDeletion} */
    const first = await slow('DELETE', part(id), { progress: true, seen })
    let last = first
    while (last.progress) last = await slow('DELETE', part(id), { after: last.progress.next })
    return first
  } finally {
    countChange()
  }
}
/** @type {(id: string, body: T.RestoreRequest) => Promise<T.Restoration>} */
export const previewRestore = (id, body) => slow('POST', `${part(id)}/restore`, {}, { ...body, dry_run: true })
/** @type {(id: string, body: T.RestoreRequest) => Promise<T.Restoration>} */
export const restoreAccount = (id, body) => slow('POST', `${part(id)}/restore`, {}, body).finally(countChange)

/** @type {() => Promise<T.Tables>} */
export const tables = () => get('tables')
/** @type {(table: string, version: number) => Promise<Blob>} */
export const tableFile = (table, version) => request('GET', `tables/${part(table)}/file`, { version }, undefined, 150_000)
/** @type {(method: string, path: string, query: Query, file?: Blob) => Promise<T.TableChange>} */
const changeTable = (method, path, query, file) =>
  request(method, path, query, file, 150_000).finally(() => query.dry_run || countChange())
/** @type {(table: string, file: Blob, query: Query) => Promise<T.TableChange>} */
export const pushTable = (table, file, query) => changeTable('POST', `tables/${part(table)}/versions`, query, file)
/** @type {(table: string, version: number, query: Query) => Promise<T.TableChange>} */
export const takeBack = (table, version, query) => changeTable('DELETE', `tables/${part(table)}/versions/${version}`, query)

/** @type {() => Promise<T.WorldMap>} */
export const map = () => get('map')
/** @type {(parent: string, query: Query) => Promise<T.MapObjects>} */
export const mapObjects = (parent, query) => get(`map/${part(parent)}`, query)
/** @type {(query: Query) => Promise<T.Trace>} */
export const trace = query => get('trace', query)
/** @type {(query: Query) => Promise<T.History>} */
export const past = query => get('history', query)
/** @type {(id: string, at?: string) => Promise<T.PastObject>} */
export const pastObject = (id, at) => get(`history/objects/${part(id)}`, { at })
/** @type {(id: string) => Promise<T.UndoPreview>} */
export const undoPreview = id => get(`history/changes/${part(id)}`)
/** @type {(id: string, body: T.Undo) => Promise<T.Undone>} */
export const undo = (id, body) => change('POST', `history/changes/${part(id)}/undo`, body)
/** @type {(query: Query) => Promise<T.Sums>} */
export const sums = query => get('sums', query)
/** @type {(name: string) => Promise<T.Gains>} */
export const gains = async name => {
  for (let after = ''; ;) {
    /** @type {T.Gains} */
    const answer = await get(`sums/${part(name)}/gains`, { limit: 5, wait: '2s', after })
    if (!answer.next) return answer
    after = answer.next
  }
}
/** @type {(query: Query) => Promise<T.Ledger>} */
export const ledger = query => request('POST', 'ledger/search', query)
/** @type {() => Promise<T.Costs>} */
export const costs = () => get('costs')
/** @type {() => Promise<T.AIs>} */
export const ais = () => get('ais')
