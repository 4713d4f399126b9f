// A game's table, as the Go package tables serves it: downloaded in pages, kept in the browser, and followed.

import { ServerError } from './errors.js'
import { sleep } from './requests.js'
import type { Game, Thing } from './schema.js'
import { Snapshots, type Store } from './stores.js'
import type { Session, World } from './world.js'

/** The rows of the version in force, with the columns that players get. As a store, it gives `rows`. */
export interface Table<Row> extends Store<readonly Row[]> {
  /** In the order of their file. A new version is a new array. */
  readonly rows: readonly Row[]
  /** Returns the row whose first column has that value. */
  get(key: Row[keyof Row]): Row | undefined
  /** Asks for the version in force now. The table does that by itself, so this is for when a price was refused. */
  refresh(): Promise<void>
}

/** The type of the rows that the UberDOG of a table has. */
export type RowOf<Dog> = 0 extends 1 & Dog ? any : Dog extends { Page(name: string): Promise<readonly (infer Row)[]> } ? Row : never

/** The UberDOG of a table. */
interface Source extends Thing {
  Pages(): Promise<readonly string[]>
  Page(name: string): Promise<readonly object[]>
}

/** Rows by the name of their page, which is a hash of them and of their types. */
type Pages = Map<string, readonly object[]>

// All times are milliseconds.

/** How often a table asks although it has not been told of a change. An event can be missed. */
const askEvery = 60_000
/** Over how long the players of a world spread their requests after a change. */
const spread = 1000
/** The pause after a failure. */
const askAgain = 3000
/** How long a table waits for the browser's storage, which can hang. */
const storageTime = 2000
/** How often a download starts over because the version has changed meanwhile. */
const restarts = 3
/** The code of the error for a page that is not in force. */
const noObject = 1

const opened = new WeakMap<Source, Download>()

/**
 * Returns a table of the game, and keeps it up to date until the world is closed. The player has to be logged in. A browser
 * stores the rows, and downloads only the parts that have changed since its last visit. Later calls return the same table.
 *
 * @param name that of the table's struct, with Table after it.
 */
export async function openTable<G extends Game, K extends keyof G['uberdogs'] & `${string}Table`>(
  world: World<G>,
  name: K,
): Promise<Table<RowOf<G['uberdogs'][K]>>> {
  const source = world.uberdog(name) as Source | undefined
  if (!source?.Pages) throw new TypeError(`The game has no table ${name}.`)

  const table = opened.get(source) ?? new Download(world as Session<any>, source)
  opened.set(source, table)
  await table.open(world[name] as Source)
  return table as unknown as Table<RowOf<G['uberdogs'][K]>>
}

class Download implements Table<object> {
  rows: readonly object[] = Object.freeze([])
  private index = new Map<unknown, object>()
  private pages?: Pages
  private names = ''
  private store = new Snapshots(() => this.rows)
  /** The last refresh that was asked for. They run one after another, so an older version never replaces a newer one. */
  private last: Promise<unknown> = Promise.resolve()
  private following = false
  private timer?: ReturnType<typeof setTimeout>
  private due = Infinity

  constructor(private world: Session<any>, private source: Source) {}

  subscribe = this.store.subscribe
  getSnapshot = (): readonly object[] => this.rows

  get(key: unknown): object | undefined {
    return this.index.get(key)
  }

  /** @param via the UberDOG as the caller has it. During a login, calls through any other wait for its end. */
  async open(via: Source): Promise<void> {
    if (this.following) return
    await this.enqueue(via)
    this.follow()
  }

  refresh(): Promise<void> {
    return this.enqueue(this.source)
  }

  private enqueue(via: Source): Promise<void> {
    const next = this.last.then(() => this.download(via))
    this.last = next.catch(() => {})
    return next
  }

  /** Refreshes the table after each change, after each lost connection, and now and then. */
  private follow(): void {
    if (this.following) return
    this.following = true

    const soon = () => this.schedule(Math.random() * spread)
    this.world.on(this.source.type, { Changed: soon })
    this.world.whenBack.add(soon)
    void this.world.closed.then(() => {
      clearTimeout(this.timer)
      this.due = -Infinity // so that nothing is scheduled any more
    })
    this.schedule(askEvery)
  }

  /** Has the table refreshed after a pause, unless that is due earlier already. */
  private schedule(pause: number): void {
    if (performance.now() + pause >= this.due) return
    clearTimeout(this.timer)
    this.due = performance.now() + pause
    this.timer = setTimeout(() => {
      this.due = Infinity
      this.refresh().then(() => this.schedule(askEvery), () => this.schedule(askAgain))
    }, pause)
  }

  private async download(via: Source): Promise<void> {
    const known = (this.pages ??= await stored(this.source.id))
    for (let restart = 0; ; restart++) {
      try {
        const names = await via.Pages()
        const missing = names.filter(name => !known.has(name))
        for (const name of missing) known.set(name, await via.Page(name))
        return this.show(names, missing.length > 0)
      } catch (error) {
        if (restart === restarts || !(error instanceof ServerError && error.code === noObject)) throw error
      }
    }
  }

  /** Switches to a version, all of whose pages are here. */
  private show(names: readonly string[], fresh: boolean): void {
    if (names.join() === this.names) return
    this.names = names.join()

    const pages: Pages = new Map(names.map(name => [name, this.pages!.get(name)!]))
    if (fresh) store(this.source.id, pages)
    this.pages = pages
    this.rows = Object.freeze([...pages.values()].flat().map(row => Object.freeze(row)))

    const [key] = Object.keys(this.rows[0] ?? {})
    this.index = new Map(this.rows.map(row => [(row as Record<string, unknown>)[key!], row]))
    this.store.changed()
  }
}

/** Runs a request on the browser's store of tables. It fails where there is none, as in Node.js and in some frames. */
function inStorage<T>(mode: IDBTransactionMode, ask: (tables: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open('otpd-tables')
    opening.onupgradeneeded = () => opening.result.createObjectStore('tables')
    opening.onerror = () => reject(opening.error)
    opening.onsuccess = () => {
      const request = ask(opening.result.transaction('tables', mode).objectStore('tables'))
      request.onsuccess = () => resolve(request.result)
      request.onerror = () => reject(request.error)
      opening.result.close() // once the transaction is over
    }
  })
}

/** Returns the pages of the last visit, or none. */
async function stored(id: string): Promise<Pages> {
  const reading = inStorage<Pages | undefined>('readonly', all => all.get(id)).catch(() => undefined)
  return (globalThis.indexedDB && await Promise.race([reading, sleep(storageTime)])) || new Map()
}

function store(id: string, pages: Pages): void {
  inStorage('readwrite', all => all.put(pages, id)).catch(() => {}) // then the next visit downloads them again
}
