// What developers do with all of a player's data: export, delete and restore it.
import * as api from './api.js'
import { count, counted, parseExactly, title } from './format.js'
import { h, html, useState } from './lib/preact.js'
import { Ask, button, dialog, grid, note, saveFile, section, sentence, trouble, typed } from './parts.js'
import { usePoll } from './poll.js'

/** @import { Content } from './lib/preact.js' */
/** @import * as T from './shapes.js' */

/** How many objects a preview lists. */
const listed = 100

/** @type {(account: string, name: string) => Content[]} */
export const dataButtons = (account, name) => [
  button('developer', 'Export', () => dialog.set(h(Export, { account, name }))),
  restoreButton(account, name),
  button('developer', 'Delete the account', () => dialog.set(h(Delete, { account, name })), 'danger'),
]

/** @type {(account: string, name: string) => Content} Without an account, the file says whose it is. */
export const restoreButton = (account, name) =>
  button('developer', account ? 'Restore' : 'Restore a player', () => dialog.set(h(Restore, { account, name })))

/** @param {{account: string, name: string}} props */
function Export({ account, name }) {
  return h(Ask, {
    heading: `Export ${name}`,
    content: html`<p class="dim">The file has the account, its belongings and their ledger, without secrets.</p>`,
    verb: 'Download',
    async action() {
      const text = JSON.stringify(await api.exportAccount(account), null, 2)
      saveFile(`account-${account}.json`, new Blob([text, '\n'], { type: 'application/json' }))
      return `Exported ${name}.`
    },
  })
}

/** @param {T.ObjectRef} object */
const named = object => html`<bdi title=${object.id}>${title(object)}</bdi>`

/** @type {(m: T.Message) => Content[]} */
const messageRow = m => [m.kind, named(m.target), m.hidden ? `(${m.hidden})` : html`<bdi>${brief(m.args)}</bdi>`]

/** @param {{account: string, name: string}} props */
function Delete({ account, name }) {
  const { data, error } = usePoll([account], () => api.previewDeletion(account), 0)
  return h(Ask, {
    heading: `Delete ${name}`,
    content: data ? deletion(data) : trouble(error) ?? note('', 'Looking for what belongs to the player…'),
    verb: 'Delete for good',
    danger: true,
    disabled: !data,
    async action() {
      const done = await api.deleteAccount(account, data?.seen)
      return `Deleted ${name} and ${counted(done.objects.length, 'object')}.`
    },
  })
}

/** @type {(d: T.AccountDeletion) => Content} */
function deletion(d) {
  const classes = [...Map.groupBy(d.objects, o => o.class)].map(([of, all]) => [of, count(all.length)])
  const spared = d.spared.map(s => [named(s.object), html`<bdi>${s.account}</bdi>`, s.to || 'no location'])
  const removed = (d.messages ?? []).slice(0, listed).map(messageRow)
  const references = d.references.map(r => [
    `${r.class}.${r.field || '(location)'}`, r.by, count(r.rows), r.objects.slice(0, 3).map(o => [named(o), ' ']),
  ])
  const kept = (d.kept_texts ?? []).map(k => [
    `${k.class}.${k.field}`, k.examples.slice(0, 3).map(e => html`<div><bdi>${e.value.slice(0, 60)}</bdi></div>`),
  ])

  return [
    section('Deleted with the account', grid(['Class', '#Objects'], classes)),
    spared.length > 0 && section('Moved out and kept', grid(['Object', 'Belongs to', 'Goes to'], spared)),
    removed.length > 0 && section('Messages that are removed', grid(['Message', 'To', 'Argument'], removed)),
    section('Still points to the player', grid(['In', 'By', '#Rows', 'Such as'], references, 'Nothing was found.')),
    d.unsearched.map(why => note('warn', `More rows may point to the player in ${why}.`)),
    kept.length > 0 && section('Text that stays in the ledger of other objects', grid(['In', 'Such as'], kept)),
  ]
}

/** Reads an export, also as the shells and editors of Windows save it. @type {(file: File) => Promise<T.AccountExport>} */
async function readExport(file) {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer())
  if (await file.slice(0, 6).text() === 'SQLite') {
    throw new Error('That is a whole backup. Make a file of one player with otpd account export PLAYER --from=BACKUP.')
  }

  let encoding = 'utf-8'
  if (first === 0xff || second === 0) encoding = 'utf-16le'
  if (first === 0xfe || first === 0) encoding = 'utf-16be'

  let parsed
  try {
    parsed = parseExactly(new TextDecoder(encoding, { fatal: true }).decode(await file.arrayBuffer()))
  } catch (error) {
    throw new Error(`That file is not JSON in UTF-8 or UTF-16: ${api.refusal(error).message}`, { cause: error })
  }

  const { exported, account, objects, messages, stored } = parsed ?? {}
  if (!account?.id || !objects) throw new Error('That file is no export of an account.')
  return { exported, account, objects, messages, stored }
}

/** @type {[keyof T.RestoreOptions, string][]} */
const switches = [
  ['reclaim', 'Take back what others have now (--reclaim)'],
  ['remove_newer', 'Delete what the player has got since (--remove-newer)'],
  ['keep_logins', 'Keep password, tokens and linked logins (--keep-logins)'],
  ['force', 'Go on in spite of warnings (--force)'],
]

/** @param {Event} e */
const input = e => /** @type {HTMLInputElement} */ (e.currentTarget)

/** @param {Event} e */
const lines = e => typed(e).split('\n').map(line => line.trim()).filter(Boolean)

/** @param {{account: string, name: string}} props */
function Restore({ account, name }) {
  const [file, setFile] = useState(/** @type {File | undefined} */ (undefined))
  const [options, setOptions] = useState(/** @type {T.RestoreOptions} */ ({}))

  /** @type {(key: keyof T.RestoreOptions, read: (e: Event) => unknown) => (e: Event) => void} */
  const choose = (key, read) => e => setOptions({ ...options, [key]: read(e) })

  /** @param {File} chosen */
  async function preview(chosen) {
    const from = await readExport(chosen)
    return { from, plan: await api.previewRestore(account || from.account.id, { ...options, from }) }
  }

  const key = [file?.name, file?.size, file?.lastModified, options]
  const { data, error } = usePoll(key, () => file && preview(file), 0, { delay: 300 })
  const possible = data?.plan.obstacles.length === 0 && (data.plan.warnings.length === 0 || options.force)

  return h(Ask, {
    heading: `Restore ${name}`,
    content: [
      html`<label class="stack"><span>An export. For a backup, make one with <code>otpd account export --from</code></span>
        <input type="file" onChange=${(/** @type {Event} */ e) => setFile(input(e).files?.[0])} /></label>`,
      switches.map(([option, label]) => html`<label class="row">
        <input type="checkbox" name=${option} onChange=${choose(option, e => input(e).checked)} />${label}</label>`),
      html`<details><summary>Other names, and objects to leave out</summary><div class="stack">
        <label class="stack"><span>The account's name (--rename)</span>
          <input name="rename" autocomplete="off" onInput=${choose('rename', typed)} /></label>
        <label class="stack"><span>ID.FIELD=VALUE on each line (--set)</span>
          <textarea rows="2" onInput=${choose('set', lines)} /></label>
        <label class="stack"><span>An id or a class on each line (--skip)</span>
          <textarea rows="2" onInput=${choose('skip', lines)} /></label>
      </div></details>`,
      trouble(error),
      data && restoration(data.plan),
    ],
    verb: 'Restore',
    danger: true,
    disabled: !possible,
    async action() {
      if (!data) throw new Error('Choose a file first.')
      const done = await api.restoreAccount(data.plan.id, { ...options, from: data.from, seen: data.plan.seen })
      return `Restored ${done.name}.`
    },
  })
}

/** @param {unknown} value */
const brief = value => JSON.stringify(value ?? null).replace(/^(.{40}).+$/su, '$1…')

/** @type {(value: unknown) => Content} */
const whole = value => html`<bdi>${JSON.stringify(value ?? null)}</bdi>`

/** @type {(o: T.RestoredObject, c: T.RestoredValue) => T.RestoredEntry[]} */
const entriesOf = (o, c) => (o.fate !== 'created' && c.entries) || [{ ...c, path: c.field }]

/** @type {(o: T.RestoredObject) => Content[]} */
const restoredRow = o => [named(o.object), o.fate, [
  o.why && html`<div class="text">${o.why}</div>`,
  o.changes?.flatMap(c => entriesOf(o, c)).map(e => html`<div class="text"><bdi>${e.path}</bdi>${': '}
    ${o.fate !== 'created' && [whole(e.old), ' → ']}${whole(e.new)}</div>`),
]]

/** @type {(r: T.Restoration) => Content} */
const restoration = r => [
  r.obstacles.map(text => note('bad', sentence(text))),
  r.warnings.slice(0, listed).map(text => note('warn', sentence(text))),
  html`<p>The ${r.deleted && 'deleted '}account <bdi>${r.name}</bdi>: ${r.logins}.</p>`,
  r.sums.length > 0 && grid(['Sum', '#Adds'], r.sums.map(s => [s.name, s.error ?? `${s.adds > 0 ? '+' : ''}${s.adds}`])),
  grid(['Object', 'Fate', 'Details'], r.objects.slice(0, listed).map(restoredRow), 'No object changes.'),
  r.objects.length > listed && note('', `${count(r.objects.length - listed)} more: see otpd account restore.`),
  r.messages && grid(['Message', 'To', 'Argument', 'Fate'],
    r.messages.slice(0, listed).map(m => [...messageRow(m.message), m.fate])),
  r.notes.map(text => note('', sentence(text))),
]
