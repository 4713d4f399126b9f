// The durable messages that are still in the database. messages.js is the trace of all traffic.
import * as api from '../api.js'
import { count, counted, date, show, title } from '../format.js'
import { askGuarded } from '../guarded.js'
import { h, html } from '../lib/preact.js'
import {
  actions, bar, button, chip, choice, dialog, facts, Modal, more, note, objectLink, spacer, tag, trouble,
} from '../parts.js'
import { usePages } from '../poll.js'
import { inspect, route } from '../route.js'
import { Table } from '../table.js'

/** @import { ChangedMessages, Message } from '../shapes.js' */

/** @type {Record<string, [import('../parts.js').Tone, string]>} */
const states = {
  failed: ['bad', 'Its method has returned an error'],
  gone: ['warn', 'Its target was deleted, or is of another class'],
  unknown: ['warn', 'No running process can deliver its kind'],
  waiting: ['', 'It has not been tried yet'],
}

/**
 * A parked message has failed, and has no next try.
 * @param {Message} m
 */
function nextTry(m) {
  return m.state === 'failed' && !m.next ? 'parked' : date(m.next ?? m.due)
}

/** @param {Message} m */
function state(m) {
  const [tone, meaning] = states[m.state ?? ''] ?? []
  return tag(m.state, tone, meaning)
}

/** @param {Message} m */
const argument = m => m.hidden ? tag(m.hidden) : html`<code>${show(m.args)}</code>`

/** Fails if the daemon has left the message alone, as when it was delivered first. @param {ChangedMessages} answer */
function checkDone({ skipped: [first] }) {
  if (first) throw new api.Refusal(409, `Nothing was changed: ${first.why}.`)
}

/** @type {(m: Message) => Omit<import('../guarded.js').Guard<Message | null>, 'action'>} */
const guard = m => ({
  seen: m,
  load: async () => (await api.messages({ id: m.id })).messages[0] ?? null,
  identity: now => now?.seen,
  possible: now => !!now,
  show: now => now
    ? facts([['State', state(now)], ['Due', date(now.due)], ['Argument', argument(now)]])
    : note('', 'The message is gone: it was delivered, cancelled or dropped.'),
})

/** Names a message as it was seen. @param {Message | null} m */
const selection = m => ({ ids: [m?.id ?? ''], seen: [m?.seen ?? ''] })

/** @param {Message} m */
const retryButton = m => button('support', 'Retry', () => askGuarded({
  ...guard(m),
  heading: `Retry ${m.kind} to ${title(m.target)}`,
  content: html`<p class="dim">This is safe, because a message takes effect only once.</p>`,
  verb: 'Retry now',
  async action(_, seen) {
    checkDone(await api.retryMessages(selection(seen)))
    return 'The message is being tried again.'
  },
}))

/** @param {Message} m */
const dropButton = m => button('developer', 'Drop', () => askGuarded({
  ...guard(m),
  heading: `Drop ${m.kind} to ${title(m.target)}`,
  content: note('warn', 'What it carries is lost. Its sender is not refunded.'),
  verb: 'Drop for good',
  danger: true,
  async action(_, seen) {
    checkDone(await api.dropMessages(selection(seen)))
    return 'The message is dropped.'
  },
}), 'danger')

/** @param {Message} m */
const details = m => h(Modal, {
  label: m.kind,
  content: html`<form class="stack" method="dialog">
    <h2 class="text">${m.kind}</h2>
    ${facts([
      ['State', state(m)],
      ['Target', objectLink(m.target)],
      ['Argument', argument(m)],
      ['Error', m.error],
      ['Sent', m.sent && date(m.sent)],
      ['Handler', m.handler],
      ['Sender', m.sender && objectLink({ id: m.sender })],
      ['Player', m.account && html`<a href=${inspect('account', m.account)}>${m.account}</a>`],
      ['Due', date(m.due)],
      ['Next try', nextTry(m)],
      ['ID', html`<code>${m.id}</code>`],
    ])}
    ${actions(undefined, m.state !== 'waiting' && retryButton(m), dropButton(m),
      html`<button autofocus>Close</button>`)}
  </form>`,
})

/** @type {import('../table.js').Column<Message>[]} */
const columns = [
  { title: 'State', width: 68, cell: state },
  { title: 'Kind', width: 124, grow: 2, cell: m => m.kind },
  { title: 'Target', width: 90, grow: 2, cell: m => objectLink(m.target) },
  { title: 'Argument', width: 70, grow: 2, cell: argument },
  { title: 'Error', width: 100, grow: 4, cell: m => m.error },
  { title: 'Tries', width: 40, number: true, optional: true, cell: m => count(m.tries ?? 0) },
  { title: 'Next try', width: 156, optional: true, cell: nextTry },
  { title: '', width: 62, number: true, cell: m => button('viewer', 'Details', () => dialog.set(details(m))) },
]

export function UndeliveredView() {
  const { state: only, target } = route.value.params
  const pages = usePages([only, target, api.changes.use()], async after => { // a change leads back to the first page
    const { messages, next } = await api.messages({ state: only, target, after })
    return { rows: messages, next }
  }, 5000)
  const { rows } = pages
  const none = only || target ? 'No message matches.' : 'No message has failed. Choose Waiting for the others.'

  return [
    bar('Undelivered messages',
      choice('state', 'State', [
        ['', target ? 'Any state' : 'Any failure'],
        ['failed', 'Failed'], ['gone', 'Target gone'], ['unknown', 'Unknown kind'], ['waiting', 'Waiting'],
      ]),
      chip('target', 'Target'),
      spacer(),
      rows && html`<span class="dim">${counted(rows.length, 'message')}${pages.more && ' so far'}</span>`,
      more(pages.more),
    ),
    trouble(pages.error),
    h(/** @type {typeof Table<Message>} */ (Table), {
      key: 'table', label: 'Undelivered messages', columns, rows, id: m => m.id,
      empty: pages.more ? 'Nothing so far. Load more to search further.' : none,
    }),
  ]
}
