import * as api from '../api.js'
import { age, clock, count, counted, duration, short } from '../format.js'
import { html } from '../lib/preact.js'
import { bar, card, facts, grid, meter, note, objectLink, sentence, tag, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { link } from '../route.js'

/** @import { AIProcess, DaemonStatus, Status } from '../shapes.js' */
/** @import { Content } from '../lib/preact.js' */

/** @param {DaemonStatus} d */
const sessionsOf = d => d.agents?.reduce((sum, a) => sum + a.sessions, 0) ?? 0
/** @param {DaemonStatus} d */
const objectsOf = d => d.hosts?.reduce((sum, s) => sum + s.objects, 0) ?? 0

/** @param {Status} status */
export const online = status => status.daemons.reduce((sum, d) => sum + sessionsOf(d), 0)

/** Reports whether an operator should look at the cluster. Dead daemons stay listed after others have taken over. @param {Status} status */
export const troubled = status =>
  status.daemons.some(d => d.state !== 'ready' && d.state !== 'dead') || !!status.vacant?.length || status.database.state !== 'ok'

/** @type {(name: string, value: Content, more: Content) => Content} */
const figure = (name, value, more) => card(name, html`<div><div class="figure">${value}</div><div class="dim">${more}</div></div>`)

export function ClusterView() {
  const { data, error } = usePoll([], api.status, 2000)
  return [bar('Daemons'), trouble(error), data && html`<div class="scroll stack" key="cluster">${overview(data)}</div>`]
}

/** @param {Status} status */
function overview(status) {
  const { daemons, database, vacant, shards } = status
  /** @param {string} [id] */
  const named = id => id && (daemons.find(d => d.id === id)?.name ?? short(id))
  return [
    html`<div class="cards figures">
      ${figure('Daemons', count(daemons.filter(d => d.state === 'ready').length), `ready, of ${daemons.length}`)}
      ${figure('Sessions', count(online(status)), 'online')}
      ${figure('Objects', count(daemons.reduce((sum, d) => sum + objectsOf(d), 0)), 'in memory')}
      ${figure(database.engine, html`<span class=${database.state !== 'ok' && 'bad'}>${database.state}</span>`, `${count(database.unwritten)} unwritten, ${duration(database.lag_seconds * 1000)} behind`)}
    </div>`,
    database.reason && note('bad', sentence(database.reason)),
    !!vacant?.length && note('bad', `No daemon hosts ${counted(vacant.length, 'partition')} at the moment.`),
    card('Daemons', grid(['Name', 'State', 'Roles', '#Sessions', '#Objects', '#CPU', '', 'Players connect to', 'Release'], daemons.map(d => [
      html`<span title=${d.id}>${d.name}</span>`,
      html`${tag(d.state, d.state === 'ready' ? 'good' : d.state === 'dead' || d.state === 'silent' ? 'bad' : 'warn')} <span class="dim">${d.reason}</span>`,
      d.roles?.join(', '), count(sessionsOf(d)), count(objectsOf(d)), `${Math.round(100 * d.cpu)} %`, meter(d.cpu), d.agents?.map(a => a.address).join(', '), d.release,
    ]))),
    !!shards?.length && card('Shards', grid(['Shard', 'Owner', 'Standby', 'Protection'], shards.map(s => [
      String(s.shard), named(s.owner), named(s.standby),
      s.unprotected ? html`${tag('unprotected', 'warn')} <span class="dim">${s.unprotected}</span>` : tag('protected', 'good'),
    ]))),
  ]
}

/** @param {{status?: Status}} props */
export function AIsView({ status }) {
  const { data, error } = usePoll([], api.ais, 4000)
  const roles = status?.ai_roles ?? []
  const pools = status?.pools ?? []
  return [
    bar('AIs'),
    trouble(error, data?.silent),
    html`<div class="scroll stack" key="ais">
      ${status?.daemons.flatMap(d => (d.failed_starts ?? []).map(f =>
        note('bad', `${f.role} has not started on ${d.name} (${age(f.last)} ago). That daemon's log says more.`)))}
      ${roles.length > 0 && card('Roles', grid(['Role', 'Active', 'Waiting'], roles.map(r => [
        r.role, r.active ? r.active.name : tag('changing', 'warn'), r.waiting?.map(p => p.name).join(', '),
      ])))}
      ${pools.map(pool => card(`Pool ${pool.name}`, grid(['Process', '#Instances', '#Objects'], pool.members.map(m => [
        m.process.name, count(m.instances), count(m.objects),
      ]), 'No process is active.')))}
      ${data?.ais.map(process)}
      ${data?.ais.length === 0 && html`<p class="empty">No AI process has joined.</p>`}
    </div>`,
  ]
}

/** @param {AIProcess} ai */
function process(ai) {
  const { report } = ai
  /** @type {(h: {object?: string, class?: string}) => Content} */
  const culprit = ({ object, class: of }) => object && objectLink({ id: object, class: of })
  return html`<section class="card stack" key=${ai.id}>
    <div class="row">
      <h2>${ai.name || 'AI'}</h2><code class="dim" title=${ai.id}>${short(ai.id)}</code>
      ${!!report?.panics && tag(counted(report.panics, 'panic'), 'bad')}${!!report?.late_ticks && tag(counted(report.late_ticks, 'late tick'), 'warn')}
    </div>
    ${facts([
      ['Runs', html`<div class="row wrap">${counted(ai.objects, 'object')}${ai.classes.map(c => html`<a href=${link('objects', { class: c.class, in: 'memory' })}>${count(c.objects)} ${c.class}</a>`)}</div>`],
      ['Build', ai.build],
      ['Schema', ai.schema && html`<code>${ai.schema}</code> ${ai.newest ? 'newest' : tag('older', 'warn')}`],
      ['Ticks', !!report?.ticks && `${count(report.ticks)}, of which ${count(report.late_ticks)} began late`],
      ['Retries', report?.retries?.map(r => `${count(r.count)} ${r.cause}`).join(', ')],
    ])}
    ${report ? grid(['Slow handler', 'Object of the slowest run', '#Slow runs', '#Longest', '#Last'], report.slow.map(s => [
      html`<code>${s.handler}</code>`, culprit(s), count(s.count), duration(s.longest_ms), `${age(s.last)} ago`,
    ]), 'No handler has been slow.') : html`<p class="dim">It has not reported on its handlers in time: it may be busy.</p>`}
    ${report?.faults.map(f => html`<details key=${f.time}>
      <summary><span class="bad">Panic</span> at ${clock(f.time)} in <code>${f.handler}</code> ${culprit(f)}</summary>
      <pre>${f.error ?? 'The error and its stack need the role developer.'}</pre>
    </details>`)}
  </section>`
}
