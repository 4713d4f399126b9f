import { html, useLayoutEffect, useMemo, useRef, useState } from './lib/preact.js'
import { plain } from './parts.js'
import { go } from './route.js'

/** @import { Content } from './lib/preact.js' */

/**
 * @template R
 * @typedef {object} Column
 * @property {string} title empty for a last column of buttons, which stays in view when the table is too narrow
 * @property {number} width in pixels; the least if the column grows
 * @property {number} [grow] its share of the remaining room
 * @property {boolean} [optional] left out if the table is too narrow for all columns
 * @property {boolean} [number] aligned right, and sorted downward first
 * @property {(row: R) => Content} cell
 * @property {(row: R) => string | number} [sort]
 */

const rowHeight = 30
const columnGap = 14, rowPadding = 32 // as in style.css
const spareRows = 8
const collator = new Intl.Collator(undefined, { numeric: true })

/** @param {{title: string, number?: boolean}} c */
const classOf = c => `${c.number ? 'number' : ''} ${c.title ? '' : 'buttons'}`

/**
 * A table that renders only the rows in view, so its cost does not depend on their number. Arrow keys and Enter open a row.
 * @template R
 * @param {object} props
 * @param {string} props.label
 * @param {Column<R>[]} props.columns
 * @param {R[] | undefined} props.rows undefined while they load
 * @param {(row: R) => string | number} props.id
 * @param {(row: R) => string | undefined} [props.href]
 * @param {string} [props.selected] an id
 * @param {Content} props.empty
 */
export function Table({ label, columns, rows, id, href, selected, empty }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null))
  const [first, setFirst] = useState(0)
  const [fits, setFits] = useState(30)
  const [room, setRoom] = useState(Infinity)
  const [order, setOrder] = useState({ title: '', sign: 1 })
  const [cursor, setCursor] = useState(/** @type {string | number | undefined} */ (undefined))

  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => {
      setFits(Math.ceil((box.current?.clientHeight ?? 0) / rowHeight))
      setRoom(box.current?.clientWidth ?? 0)
    })
    if (box.current) observer.observe(box.current)
    return () => observer.disconnect()
  }, [])

  const sorted = useMemo(() => {
    const by = columns.find(c => c.title === order.title)?.sort
    if (!by || !rows) return rows ?? []
    return rows.toSorted((a, b) => {
      const x = by(a), y = by(b)
      return order.sign * (typeof x === 'number' && typeof y === 'number' ? x - y : collator.compare(String(x), String(y)))
    })
  }, [rows, order])

  /** @param {R | undefined} row */
  function open(row) {
    const to = row && href?.(row)
    if (to) go(to)
  }

  /** @param {KeyboardEvent} e */
  function onKeyDown(e) {
    if (e.target !== box.current || !box.current) return
    const at = sorted.findIndex(r => id(r) === cursor)
    if (e.key === 'Enter') return open(sorted[at])
    const step = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1, PageDown: fits - 2, PageUp: 2 - fits, End: Infinity, Home: -Infinity }[e.key]
    const to = Math.max(0, Math.min(sorted.length - 1, at + (step ?? 0)))
    const row = sorted[to]
    if (!step || !row) return
    e.preventDefault()
    setCursor(id(row))
    const { scrollTop, clientHeight } = box.current
    box.current.scrollTop = Math.min(to * rowHeight, Math.max(scrollTop, (to + 2) * rowHeight - clientHeight))
  }

  /** @param {Column<R>} c */
  function head(c) {
    const on = order.title === c.title
    const sort = () => setOrder({ title: c.title, sign: on ? -order.sign : c.number ? -1 : 1 })
    return html`<div role="columnheader" class=${classOf(c)} aria-sort=${on ? (order.sign > 0 ? 'ascending' : 'descending') : undefined}>
      ${c.sort ? html`<button onClick=${sort}>${c.title}${on && (order.sign > 0 ? ' ↑' : ' ↓')}</button>` : c.title}
    </div>`
  }

  const from = Math.max(0, Math.min(first, sorted.length - fits) - spareRows)
  const needed = columns.reduce((sum, c) => sum + columnGap + c.width, rowPadding - columnGap)
  const shown = columns.filter(c => !c.optional || needed <= room)
  const widths = shown.map(c => c.grow ? `minmax(${c.width}px, ${c.grow}fr)` : `${c.width}px`).join(' ')
  return html`<div class="table" role="grid" tabindex="0" ref=${box} aria-label=${label} aria-rowcount=${sorted.length + 1} style=${{ '--columns': widths }}
    aria-activedescendant=${cursor === undefined ? undefined : 'cursor'}
    onKeyDown=${onKeyDown} onScroll=${() => setFirst(Math.floor((box.current?.scrollTop ?? 0) / rowHeight))}>
    <div role="row" class="head">${shown.map(head)}</div>
    <div role="rowgroup" style=${{ height: `${sorted.length * rowHeight}px`, paddingTop: `${from * rowHeight}px` }}>
      ${sorted.slice(from, from + fits + 2 * spareRows).map((row, i) => html`
        <div role="row" key=${id(row)} id=${id(row) === cursor ? 'cursor' : undefined} aria-rowindex=${from + i + 2} aria-selected=${id(row) === selected}
          class="${id(row) === cursor ? 'cursor' : ''} ${href ? 'opens' : ''}"
          onClick=${(/** @type {MouseEvent} */ e) => {
            setCursor(id(row))
            if (e.target instanceof Element && !e.target.closest('a, button')) open(row)
          }}>
          ${shown.map(c => html`<div role="gridcell" class=${classOf(c)}>${plain(c.cell(row))}</div>`)}
        </div>`)}
    </div>
    ${rows?.length === 0 && html`<p class="empty">${empty}</p>`}
  </div>`
}
