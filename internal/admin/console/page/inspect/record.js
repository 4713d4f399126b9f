// What operators have done to a player, and their notes.
import * as api from '../api.js'
import { date, inOrder } from '../format.js'
import { html } from '../lib/preact.js'
import { ask } from '../moderate.js'
import { button, facts, more, objectLink, section, spacer, tag, trouble } from '../parts.js'
import { usePages, usePoll } from '../poll.js'
import { buttons } from './frame.js'

/** @import { Content } from '../lib/preact.js' */
/** @import { RecordEntry } from '../shapes.js' */

/** @type {Record<string, [string, import('../parts.js').Tone]>} */
const labels = {
  'note': ['note', 'accent'],
  'account unnote': ['removed', ''],
  'kick': ['kick', 'warn'],
  'account ban': ['ban', 'bad'],
  'account mute': ['mute', 'warn'],
  'account restore': ['restore', 'good'],
  'object add': ['gift', 'good'],
}

/** @type {(account: string, note: RecordEntry) => Content} */
const removeButton = (account, note) => button('moderator', 'Remove', ask({
  heading: `Remove the note by ${note.operator}`,
  content: [
    html`<p class="text">${inOrder(note.text)}</p>`,
    html`<p class="dim">The text is erased. The record will say that you have removed a note.</p>`,
  ],
  verb: 'Remove',
  danger: true,
  async action() {
    await api.removeNote(account, note.id)
    return 'The note is removed.'
  },
}), 'small')

/** @type {(account: string, e: RecordEntry) => Content} */
function entry(account, e) {
  const [label, tone] = labels[e.action] ?? [e.action.replace(/^account /, ''), '']
  return html`<li key=${e.id}>
    <div class="row">
      ${tag(label, tone)}<span class="cut dim">${e.operator}</span>${spacer()}
      ${e.action === 'note' && removeButton(account, e)}<time class="dim">${date(e.time)}</time>
    </div>
    <p class="text">${[
      e.outcome !== 'done' && [tag('outcome unknown', 'warn'), ' '],
      e.object && [objectLink(e.object), ' '],
      inOrder(e.text),
    ]}</p>
  </li>`
}

/** @type {(id: string, name: string) => Content} */
const noteButton = (id, name) => button('moderator', 'Add a note', ask({
  heading: `Add a note on ${name}`,
  content: html`<label class="stack">
    <span>Moderators can read it. It is erased with the account.</span><textarea name="text" rows="4" required />
  </label>`,
  verb: 'Add',
  async action(value) {
    await api.addNote(id, { text: value('text') })
    return 'The note is added.'
  },
}))

/** @param {{id: string, name: string}} props */
export function PlayerRecord({ id, name }) {
  const { data } = usePoll([id], () => api.record(id, { limit: 1 }), 5000)
  const pages = usePages([id, data?.entries[0]], async after => { // a new entry leads back to the first page
    const page = await api.record(id, { after, limit: after ? 50 : 6 })
    return { rows: page.entries, next: page.next }
  }, 5000)

  return section('Record',
    trouble(pages.error),
    data && facts([['Last login', data.last_login ? date(data.last_login) : 'none recorded']]),
    pages.rows && (pages.rows.length
      ? html`<ul class="changes record">${pages.rows.map(e => entry(id, e))}</ul>`
      : html`<p class="dim">No sanctions, gifts or notes.</p>`),
    buttons(noteButton(id, name), more(pages.more)),
  )
}
