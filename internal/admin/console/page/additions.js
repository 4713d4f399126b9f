// Adding to one object or to many, and deleting one.
import * as api from './api.js'
import { count, counted, title, visible } from './format.js'
import { askGuarded } from './guarded.js'
import { h, html, useEffect, useRef, useState } from './lib/preact.js'
import { actions, Ask, button, dialog, grid, Modal, note, objectLink, trouble, typed } from './parts.js'
import { useAction, usePoll } from './poll.js'

/** @import { Content } from './lib/preact.js' */
/** @import * as T from './shapes.js' */
/** @typedef {Pick<T.AddRequest, 'class' | 'zone' | 'field' | 'value'>} Search */

/** The most objects that a dialog lists. */
const listed = 100

/** @param {string} text */
const lines = text => text.split('\n').map(line => line.trim()).filter(Boolean)

/** @type {(onInput: (text: string) => void, disabled?: boolean) => Content} */
const amountsInput = (onInput, disabled) => html`<label class="stack">
  <span>What to add, one on each line</span>
  <textarea name="add" rows="3" required spellcheck=${false} placeholder=${'Gold=100\nBag.crown=1'}
    disabled=${disabled} onInput=${(/** @type {Event} */ e) => onInput(typed(e))} />
</label>`

/** The time in the name tells the daemon that it is unused, even after the database has lost transactions. */
function randomName() {
  const random = [...crypto.getRandomValues(new Uint32Array(2))].map(n => n.toString(36)).join('-')
  return `${random}.at-${Math.floor(api.answeredAt / 1000)}`
}

/** @param {{object: T.Object}} props */
function AddToOne({ object }) {
  // The name stays while the amounts do, so a second click after a lost answer adds nothing.
  const [asked, setAsked] = useState({ once: '', add: lines('') })
  const dryRun = () => asked.add.length ? api.addToOne(object.id, { ...asked, dry_run: true }) : undefined
  const { data, error } = usePoll([asked], dryRun, 0, { delay: 300 })

  return h(Ask, {
    heading: `Add to ${visible(title(object))}`,
    content: [
      amountsInput(text => setAsked({ once: randomName(), add: lines(text) })),
      trouble(error),
      data?.had && note('', 'It has been added.'),
      data?.changes.map(change => html`<code class="text">${visible(change)}</code>`),
    ],
    verb: 'Add',
    disabled: !data,
    async action() {
      await api.addToOne(object.id, asked)
      return `Added to ${visible(title(object))}.`
    },
  })
}

/** @type {(before: T.AddedToMany | undefined, step: T.AddedToMany) => T.AddedToMany} */
const total = (before, step) => ({
  ...step,
  added: step.added + (before?.added ?? 0),
  had: step.had + (before?.had ?? 0),
  at_limit: step.at_limit + (before?.at_limit ?? 0),
  failed: step.failed + (before?.failed ?? 0),
  left_out: [...before?.left_out ?? [], ...step.left_out].slice(0, listed),
})

/** @param {T.AddedToMany} all */
function report(all) {
  const summary = [
    `${all.dry_run ? 'Would add' : 'Added'} to ${counted(all.added, 'object')}${all.next ? ' so far' : ''}`,
    all.had > 0 && `${count(all.had)} had it already`,
    all.at_limit > 0 && `${count(all.at_limit)} at a limit`,
    all.failed > 0 && `${count(all.failed)} failed`,
  ]
  const rows = all.left_out.map(o => [objectLink(o), visible(o.reason)])
  return [
    note(rows.length ? 'warn' : '', `${summary.filter(Boolean).join('; ')}.`),
    rows.length > 0 && grid(['Left out', 'Reason'], rows),
  ]
}

/** @param {{search: Search}} props */
function AddToMany({ search }) {
  const [asked, setAsked] = useState({ once: '', add: lines('') })
  const [result, setResult] = useState(/** @type {T.AddedToMany | undefined} */ (undefined))
  const [previewed, setPreviewed] = useState(false)
  const { busy, error, run } = useAction()
  const closed = useRef(false)
  useEffect(() => () => { closed.current = true }, [])

  /** @param {Partial<typeof asked>} change */
  function edit(change) {
    setAsked(old => ({ ...old, ...change }))
    setResult(undefined)
    setPreviewed(false)
  }

  async function walk() {
    /** @type {T.AddedToMany | undefined} */
    let all
    setResult(undefined)
    do {
      all = total(all, await api.addToMany({ ...search, ...asked, dry_run: !previewed, after: all?.next }))
      setResult(all)
    } while (all.next && !closed.current)
    setPreviewed(true)
  }

  /** @param {SubmitEvent} e */
  function onSubmit(e) {
    e.preventDefault()
    run(walk)
  }

  const heading = [
    `Add to every stored ${search.class}`,
    search.field && `with ${search.field} = ${search.value}`,
    search.zone && `in ${search.zone}`,
  ].filter(Boolean).join(' ')
  return h(Modal, {
    label: heading,
    content: html`<form class="stack" onSubmit=${onSubmit}>
      <h2 class="text">${heading}</h2>
      ${amountsInput(text => edit({ add: lines(text) }), busy)}
      <label class="stack">
        <span>Name of this addition</span>
        <input name="once" required autocomplete="off" placeholder="outage-0412" disabled=${busy}
          onInput=${(/** @type {Event} */ e) => edit({ once: typed(e) })} />
      </label>
      <p class="dim">Closing this dialog stops it. The same name resumes it, and no object gets it twice.</p>
      ${result && report(result)}
      ${actions(error,
        html`<button type="button" onClick=${() => dialog.set(null)}>Close</button>`,
        html`<button class="primary" disabled=${busy}>${previewed ? 'Add' : 'Dry run'}</button>`,
      )}
    </form>`,
  })
}

/** Counts what is below an object, by class. @param {T.ObjectDeletion} deletion */
function countBelow({ below }) {
  return [...Map.groupBy(below, o => o.class)].toSorted(([a], [b]) => a < b ? -1 : 1).map(([of, all]) => {
    const kept = all.filter(o => o.kept).length
    return [of, count(all.length - kept), count(kept)]
  })
}

/** @param {T.Object} object */
function askDelete(object) {
  const name = visible(title(object))
  /** @param {T.ObjectDeletion} d */
  const identity = d => [d.owned, d.more, countBelow(d)]

  askGuarded({
    load: () => api.previewObjectDeletion(object.id),
    identity,
    heading: `Delete ${name}`,
    show: d => [
      d.owned && note('warn', 'A player owns it. If it is the avatar, that session ends.'),
      grid(['Below it', '#Deleted', '#Kept in the database'], countBelow(d), 'Nothing is below it.'),
      d.more && note('warn', 'There may be more below it than was counted.'),
    ],
    content: html`<p class="dim">There is no way back.</p>`,
    verb: 'Delete',
    danger: true,
    async action(_, seen) {
      await api.deleteObject(object.id, `${seen.below.length}${seen.owned ? ' owned' : ''}`)
      return `Deleted ${name}.`
    },
  })
}

/** @param {T.Object} object */
export const addButton = object => button('support', 'Give', () => dialog.set(h(AddToOne, { object })))

/** @param {Search} search */
export const addToAllButton = search => button('developer', 'Give to all', () => dialog.set(h(AddToMany, { search })))

/** @param {T.Object} object */
export const deleteButton = object => button('developer', 'Delete', () => askDelete(object), 'danger')
