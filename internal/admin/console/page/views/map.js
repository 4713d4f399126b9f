import * as api from '../api.js'
import { clock, count, counted, duration } from '../format.js'
import { h, html, useEffect, useMemo, useRef, useState } from '../lib/preact.js'
import { yUp } from '../map/axis.js'
import { Canvas } from '../map/canvas.js'
import { stateOf, states } from '../map/phase.js'
import { Scene } from '../map/scene.js'
import { bar, note, sessionLink, shortIDs, spacer, trouble, typed } from '../parts.js'
import { usePoll } from '../poll.js'
import { adjust, here, link, route } from '../route.js'

/** The children of so many containers are asked for in each poll. The others show how many they have. */
const mostListed = 12

/**
 * Turns the error about a player who has left, or a container that has gone, into undefined.
 * @param {unknown} error
 */
function absent(error) {
  if (api.refusal(error).status !== 404) throw error
  return undefined
}

export function MapView() {
  const { eyes: player, at, object, place, focus, session, account } = route.value.params
  const [scene] = useState(() => new Scene())
  const arranged = useRef(false)
  const up = yUp.use()
  scene.layout.yUp = up
  scene.past = !!at
  scene.selected = object ?? place ?? ''

  const { data, error } = usePoll([at, player], async () => {
    const world = await api.map()
    if (!arranged.current) scene.update(world.containers, new Map())
    arranged.current = world.containers.length > 0
    // Asked together, so that the player's sight and the positions are of the same moment.
    const [sight, lists] = await Promise.all([
      player && !at ? api.eyes(player).catch(absent) : undefined,
      Promise.all(scene.wanted(mostListed).map(id => api.mapObjects(id, { at }).catch(absent))),
    ])
    return { world, player, sight, lists: lists.filter(list => !!list) }
  }, at ? 3000 : 1000, { keep: true, delay: 60 })
  const eyes = data?.player === player ? data?.sight : undefined
  const offline = !!player && !at && data?.player === player && !eyes

  // When a session ends, the map stays with its player.
  const last = useRef({ player, name: '' })
  if (eyes) last.current = { player, name: eyes.session.name }
  const name = last.current.player === player ? last.current.name : ''
  useEffect(() => void (offline && name && adjust({ eyes: name })), [offline])

  useMemo(() => data && scene.update(data.world.containers, new Map(data.lists.map(list => [list.parent, list.objects]))), [data, up])
  useMemo(() => scene.lookThrough(offline ? { objects: [], zones: [] } : eyes), [eyes, offline])

  const inspected = session ?? account
  const owners = usePoll([inspected], () => inspected ? api.sessions({ player: inspected }) : undefined, 2000).data
  scene.marked = new Set(owners?.sessions.flatMap(s => s.owns.map(o => o.id)))
  const marked = [...scene.marked].filter(id => scene.dots.has(id)).length

  const target = usePoll([focus], () => focus ? api.object(focus) : undefined, 0, { final: true }).data
  useEffect(() => {
    if (!target || !data) return
    const cell = target.parent && scene.layout.cellOf(target.parent.id, target.zone)
    if (cell) scene.approach(cell, scene.dots.get(target.id))
    else scene.fit()
    adjust({ focus: '' })
  }, [target, !data])

  const listed = data?.lists.reduce((sum, list) => sum + list.objects.length, 0) ?? 0
  const left = (data?.lists.reduce((sum, list) => sum + list.total, 0) ?? 0) - listed
  const updates = data?.world.containers.flatMap(c => c.zones).reduce((sum, z) => sum + z.updates, 0) ?? 0
  const label = [
    `Map with ${counted(listed, 'object')}`,
    scene.eyes && `of which the player sees ${count(eyes?.objects.length ?? 0)}`,
    !scene.eyes && marked > 0 && `${count(marked)} marked`,
  ].filter(Boolean).join(', ')
  return [
    bar('Map',
      data && !at && html`<span class="dim">${counted(data.world.objects, 'object')}${updates > 0 && ` · ${count(updates)} updates/s`}</span>`,
      spacer(),
      player && !at && html`<span class="cut">Through the eyes of ${sessionLink(eyes?.session.id ?? player, name || shortIDs(player))}
        <span class="dim">${eyes ? ` · sees ${count(eyes.objects.length)}` : offline && ' · offline'}</span></span>`,
      player && !at && html`<a class="button" href=${here({ eyes: '' })}>Show all</a>`,
      html`<button title="Which way larger values of Y point"
        onClick=${() => yUp.set(!up)}>${up ? 'Y ↑' : 'Y ↓'}</button>`,
    ),
    trouble(error, data?.world.silent),
    (left > 0 || !!data?.world.truncated) && note('', `Too many to draw: ${count(left)} objects and ${count(data?.world.truncated ?? 0)} containers are left out.`),
    html`<div class="map" key="map">
      ${h(Canvas, { scene, label })}
      ${data?.world.containers.length === 0 ? html`<p class="empty">No object has a location yet. The map shows objects by parent and zone.</p>` : legend(scene, data?.world.containers ?? [])}
    </div>`,
    h(Timeline, { key: 'timeline', at }),
  ]
}

/**
 * Counts the zones of paged containers by their state.
 * @param {import('../shapes.js').Container[]} containers
 */
function zoneLegend(containers) {
  const all = Map.groupBy(containers.flatMap(c => c.zones.map(z => stateOf(c, z))), state => state)
  return containers.some(c => c.paged) && [
    states.map(state => all.has(state) && html`<span class="row">
      <span class="zone" style=${{ color: `var(--${state.tone})` }} />${state.name}<span class="dim">${count(all.get(state)?.length ?? 0)}</span>
    </span>`),
    html`<span class="row"><span class="zone asleep" />asleep</span>`,
  ]
}

/** @type {(scene: Scene, containers: import('../shapes.js').Container[]) => import('../lib/preact.js').Content} */
const legend = (scene, containers) => html`<div class="legend row wrap">
  ${scene.kinds.toReversed().slice(0, 8).map(kind => html`<span class="row" title=${kind.owned ? 'Owned by a session' : undefined}>
    <span class="dot" style=${{ color: `var(--${kind.colour})` }} />${kind.name}<span class="dim">${count(kind.dots.length)}</span>
  </span>`)}
  ${!scene.past && zoneLegend(containers)}
  ${!scene.past && html`<span class="row dim" title="Updates per second in a zone">0<span class="ramp" />${count(scene.hottest)}/s</span>`}
</div>`

/**
 * The slider over the history. It uses the daemon's clock, which may differ from the browser's.
 * @param {{at?: string}} props
 */
function Timeline({ at }) {
  const { data, error } = usePoll([], () => api.past({ limit: 1 }), 2000)
  if (!data) return html`<footer class="timeline row dim">${error?.status === 409 && html`<span>To go back in time, set <code>history: 10m</code> in the configuration.</span>`}</footer>`
  const now = Date.parse(data.now), span = Math.max(1, Math.floor((now - Date.parse(data.oldest)) / 1000))
  const time = Date.parse(at ?? '') || now
  /** @param {Event} e */
  const onInput = e => adjust({ at: Number(typed(e)) < 0 ? new Date(now + 1000 * Number(typed(e))).toISOString() : '' })
  return html`<footer class="timeline row">
    <span class="dim">−${duration(span * 1000)}</span>
    <input class="grow" type="range" aria-label="Time" aria-valuetext=${at ? clock(time) : 'live'} min=${-span} max="0" value=${Math.round((time - now) / 1000)} onInput=${onInput} />
    <span>${clock(time)}</span>
    <a class="button" href=${link('history', { since: at, zone: route.value.params.place })}>Changes</a>
    <button aria-pressed=${!at} onClick=${() => adjust({ at: '' })}><span class="dot ${at ? 'dim' : 'good'}" />Live</button>
  </footer>`
}
