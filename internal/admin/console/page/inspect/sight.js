import * as api from '../api.js'
import { count } from '../format.js'
import { html, useState } from '../lib/preact.js'
import { note, section, sessionLink, shortIDs, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { adjust } from '../route.js'

/**
 * Who sees an object, and a form to ask about a player who does not.
 * @param {{id: string}} props
 */
export function Viewers({ id }) {
  const [limit, setLimit] = useState(4)
  const { data, error } = usePoll([id, limit], () => api.viewers(id, limit), 2000, { keep: true })
  /** @param {SubmitEvent} e */
  function onSubmit(e) {
    e.preventDefault()
    const form = /** @type {HTMLFormElement} */ (e.currentTarget)
    adjust({ why: String(new FormData(form).get('player')).trim() })
    form.closest('.inspector')?.scrollTo(0, 0)
  }
  return section('Who sees this',
    trouble(error, data?.silent),
    data?.count === 0 && html`<p class="dim">Nobody.</p>`,
    html`<ul>
      ${data?.viewers.map(v => html`<li class="cut" key=${v.session} title=${v.text}>${sessionLink(v.session, v.name)} <span class="dim">${shortIDs(v.text)}</span></li>`)}
      ${data && data.count > data.viewers.length && html`<li><button class="quiet small" onClick=${() => setLimit(limit + 100)}>and ${count(data.count - data.viewers.length)} more</button></li>`}
    </ul>`,
    html`<form class="row" onSubmit=${onSubmit}>
      <input class="grow" name="player" required autocomplete="off" placeholder="Name of an account" aria-label="Name of an account" /><button>Why not?</button>
    </form>`,
  )
}

/**
 * Why a player sees an object, or does not.
 * @param {{player: string, id: string}} props
 */
export function WhyNot({ player, id }) {
  const { data, error } = usePoll([player, id], () => api.why(player, id), 2000)
  const withheld = data?.fields.filter(f => f.gets !== 'all') ?? []
  return section(`Does ${data?.session?.name || shortIDs(player)} see this?`,
    trouble(error, data?.silent),
    data && html`<div class="stack" data-cause=${data.cause}>
      ${note(data.sees ? 'good' : 'warn', shortIDs(data.verdict))}
      ${!data.sees && data.because.map(text => html`<p class="dim text">${shortIDs(text)}</p>`)}
      ${data.fix.length > 0 && html`<details><summary class="dim">How to change that</summary>${data.fix.map(text => html`<p class="text">${text}</p>`)}</details>`}
      ${withheld.length > 0 && html`<details><summary class="dim">Fields that the client does not get in full</summary>
        ${withheld.map(f => html`<p class="text">${f.name} <span class="dim">${f.why}</span></p>`)}
      </details>`}
    </div>`,
  )
}
