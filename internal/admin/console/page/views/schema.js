import * as api from '../api.js'
import { counted, matches, show } from '../format.js'
import { html } from '../lib/preact.js'
import { bar, card, choice, filter, grid, spacer, tag } from '../parts.js'
import { usePoll } from '../poll.js'
import { inspect, link, route } from '../route.js'

/** @import { Class, Schema } from '../shapes.js' */

/** @param {{schema?: Schema}} props */
export function SchemaView({ schema }) {
  const { q, as } = route.value.params
  const clients = usePoll([], api.clientSchemas, 5000).data?.schemas ?? []
  const classes = schema?.classes
    .map(c => matches(q, c.name) ? c : { ...c, fields: c.fields.filter(f => matches(q, f.name, ...f.keywords)) })
    .filter(c => c.fields.length > 0 || matches(q, c.name))
  return [
    bar('Schema', filter('q', 'Class, field or keyword', 22), choice('as', 'Form', [['', 'Tables'], ['text', 'As a .dc file']]), spacer(), html`<code class="dim cut">${schema?.fingerprint.slice(0, 16)}</code>`),
    html`<div class="scroll stack" key="schema">
      ${!schema && html`<p class="empty">There is no schema yet. The first AI process brings it.</p>`}
      ${clients.length > 0 && card('What clients were built with', html`<div class="row wrap">${clients.map(c => tag(
        `${counted(c.sessions, 'session')}: ${c.current ? 'this schema' : c.fingerprint.slice(0, 16) || 'the schema that the server sends'}`, c.current || !c.fingerprint ? 'good' : 'warn',
      ))}</div>`)}
      ${schema && (as === 'text' ? html`<pre class="card">${schema.text}</pre>` : classes?.map(c => classCard(c, schema)))}
    </div>`,
  ]
}

/** @type {(c: Class, schema: Schema) => import('../lib/preact.js').Content} */
function classCard(c, schema) {
  const uberdog = schema.uberdogs.find(u => u.class === c.name)
  return html`<section class="card stack class" key=${c.name} aria-label=${c.name}>
    <div class="row">
      <h2>${c.name}</h2>${c.parents.length > 0 && html`<span class="dim">extends ${c.parents.join(', ')}</span>`}
      ${c.stored && tag('stored')}${c.traits?.split(',').map(word => tag(word))}${uberdog && tag('UberDOG')}${spacer()}
      ${uberdog ? html`<a href=${inspect('object', uberdog.id)}>Make a call</a>` : html`<a href=${link('objects', { class: c.name })}>Objects</a>`}
    </div>
    ${grid(['Field', 'Kind', 'Type', 'Keywords'], c.fields.map(f => [
      f.name,
      html`<span class="dim">${f.kind}</span>`,
      html`<code class="text">${f.type?.text}${f.reply && ` → ${f.reply.text}`}${f.default !== undefined && html`<span class="dim"> = ${show(f.default)}</span>`}</code>`,
      html`<span class="dim">${f.keywords.join(' ')}</span> ${f.hidden && tag(f.hidden)}`,
    ]), 'No fields.')}
  </section>`
}
