// The session that a page leaves in sessionStorage for the next page of its tab.

import { cluster } from './address.js'
import type { Wish } from './interests.js'
import type { Pass } from './line.js'

export interface Saved {
  pass: Pass
  /** The addresses that the game had given. */
  given: string[]
  player?: string
  /** When the page was left, in milliseconds since 1970. */
  left: number
  established: boolean
  /** The number of the last request: answers to older ones may still come. */
  context: number
  /** The names of the classes, by the server's numbers. */
  names: (string | undefined)[]
  /** See Gate.logins. */
  logins: string[]
  /** The interests that the login has opened: as it asked for them, and as they are now. */
  interests: [string, Wish][]
  /** The objects that the client owned, by id, and what `allow` said of them. */
  owned: [string, string[] | undefined][]
}

const prefix = 'otpd session '
/** How far the clocks of two pages may differ, in milliseconds. */
const tolerance = 250

/** Runs f, and ignores that there is no page, or one that may not store anything. */
function stored<T>(f: (storage: Storage) => T): T | undefined {
  try {
    return globalThis.document && f(sessionStorage)
  } catch {
    return undefined
  }
}

export function save(saved: Saved): void {
  stored(s => s.setItem(prefix + saved.pass.id, JSON.stringify(saved)))
}

/** Removes a saved session, and reports whether it was still there. */
export function remove(id: string): boolean {
  return stored(s => {
    const there = !!s.getItem(prefix + id)
    s.removeItem(prefix + id)
    return there
  }) ?? true
}

/** The saved sessions of the world at these addresses, the newest first. Those that the server has given up are removed. */
export async function find(given: string[]): Promise<Saved[]> {
  const all: Saved[] = stored(s => Object.keys(s).filter(key => key.startsWith(prefix)).map(key => JSON.parse(s.getItem(key)!))) ?? []
  const found = []
  let daemons
  for (const saved of all.sort((a, b) => b.left - a.left)) {
    if (Date.now() - saved.left > saved.pass.linger) remove(saved.pass.id)
    else if (given.some(url => url === saved.pass.url || saved.given.includes(url))) found.push(saved)
    // /agent sends each page to another daemon of the same world.
    else if ((daemons ??= await cluster(given[0]!)).includes(saved.pass.url)) found.push(saved)
  }
  return found
}

/** Whether a saved session belongs to whoever opens this page: it has the same player, or this page is a reload of the one that saved it. */
export function fits(saved: Saved, player: string | undefined): boolean {
  if (saved.player !== player) return false
  const [navigation] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[]
  // A page is left after the navigation to the next one has begun. An older session is that of some page in between.
  return player !== undefined || (navigation?.type === 'reload' && saved.left > Date.now() - performance.now() - tolerance)
}
