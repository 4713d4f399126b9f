import * as api from '../api.js'
import { undoButton, whatChanged, who } from '../changes.js'
import { clock, count, date } from '../format.js'
import { h, html, useEffect, useRef } from '../lib/preact.js'
import { bar, choice, grid, note, objectLink, sentence, spacer, tag, trouble } from '../parts.js'
import { usePoll } from '../poll.js'
import { link, route } from '../route.js'
import { colour, theme } from '../theme.js'

/** @import { Sum, SumPoint } from '../shapes.js' */

export function SumsView() {
  const { since } = route.value.params
  const { data, error } = usePoll([since], () => api.sums({ since }), 5000, { keep: true })
  return [
    bar('Sums', choice('since', 'Period', [['', 'Last day'], ['1h', 'Last hour'], ['10m', 'Last 10 minutes']])),
    trouble(error, data?.silent),
    html`<div class="scroll stack" key="sums">
      ${data?.sums.map(sumCard)}
      ${data?.sums.length === 0 && html`<p class="empty">No sums are declared. The setting <code>sums</code> adds up a field, such as gold, over the whole database, and raises an alarm when the total jumps.</p>`}
    </div>`,
  ]
}

/** @param {Sum} sum */
function sumCard(sum) {
  const jump = sum.points.findLastIndex(p => p.jump)
  const after = sum.points[jump], before = sum.points[jump - 1], last = sum.points.at(-1)
  const lastDay = sum.points.filter(p => Date.parse(p.time) >= Date.parse(last?.time ?? '') - 86_400_000) // jumps are kept for longer
  const terms = sum.terms.map(term => term.split(/[.[]/))
  const [inClass, field] = [0, 1].map(i => terms.every(t => t[i] === terms[0]?.[i]) ? terms[0]?.[i] : undefined) // what all terms share
  return html`<section class="card stack" key=${sum.name} aria-label=${sum.name}>
    <div class="row">
      <h2>${sum.name}</h2><code class="dim cut">${sum.terms.join(' + ')}</code>${sum.alarm && tag('alarm', 'bad')}${spacer()}
      ${sum.threshold && html`<span class="dim">alarm at a jump above ${sum.threshold}</span>`}
    </div>
    <div class="figure">${last ? count(last.value) : '…'}</div>
    ${sum.error && note('warn', sentence(sum.error))}
    ${after && before && note(sum.alarm ? 'bad' : '', html`Jumped by ${count(after.value - before.value)} between ${date(before.time)} and ${clock(after.time)}.${' '}
      <a href=${link('history', { class: inClass, field, since: before.time, until: after.time })}>Changes in that time</a>`)}
    ${after && api.may('developer') && h(Gains, { name: sum.name, jump: after.time })}
    ${h(Chart, { key: theme.value, name: sum.name, points: lastDay })}
  </section>`
}

/**
 * Lists who gained or lost most at the last jump.
 * @param {{name: string, jump: string}} props
 */
function Gains({ name, jump }) {
  const { data, error } = usePoll([name, jump], () => api.gains(name), 0, { final: true })
  const rows = data?.objects.map(({ net, largest: c }) => [objectLink({ ...c, id: c.object }), `${net > 0 ? '+' : ''}${count(net)}`, whatChanged(c), who(c),
    data.source === 'ledger' ? html`<a href=${link('ledger', { of: c.object, since: data.since, until: data.until })}>Entries</a>` : !data.source && undoButton(c)])
  const missing = data?.missing && note('', `Changes of ${data.missing.join(', ')} may be missing: they are not in the ledger.`)
  return [trouble(error, data?.silent), missing, rows && grid(['Object', '#Net', 'Largest change', 'By', ''], rows, 'No known change explains it.')]
}

/** @param {{name: string, points: SumPoint[]}} props */
function Chart({ name, points }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null))
  const plot = useRef(/** @type {import('../lib/uplot.js').default | undefined} */ (undefined))
  const data = useRef(/** @type {[number[], number[], (number | null)[]]} */ ([[], [], []]))
  data.current = [points.map(p => Date.parse(p.time) / 1000), points.map(p => p.value), points.map(p => p.jump ? p.value : null)]

  useEffect(() => {
    const size = () => ({ width: box.current?.clientWidth ?? 0, height: 200 })
    const observer = new ResizeObserver(() => plot.current?.setSize(size()))
    const axis = { stroke: colour('dim'), grid: { stroke: colour('line'), width: 1 }, ticks: { show: false }, font: `11px ${getComputedStyle(document.body).fontFamily}` }
    // The library is larger than the rest of the page, and only this view needs it.
    import('../lib/uplot.js').then(({ default: Plot }) => {
      if (!box.current) return
      plot.current = new Plot({
        ...size(),
        cursor: { y: false, drag: { x: false } },
        axes: [{ ...axis, space: 90, size: 28, values: (_, times) => times.map(t => clock(t * 1000)) }, { ...axis, size: 84 }],
        series: [
          { label: 'Time', value: (_, t) => t ? clock(t * 1000) : '' },
          { label: name, stroke: colour('accent'), width: 1.5, points: { show: false } },
          { label: 'Jump', stroke: colour('bad'), paths: () => null, points: { show: true, size: 8, fill: colour('bad') } },
        ],
      }, data.current, box.current)
      observer.observe(box.current)
    }, () => {}) // the daemon is away, which the page says
    return () => {
      observer.disconnect()
      plot.current?.destroy()
    }
  }, [])
  useEffect(() => plot.current?.setData(data.current), [points])
  return html`<div ref=${box} role="img" aria-label="${name} over time" />`
}
