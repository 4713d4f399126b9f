import { count, counted, title } from '../format.js'
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/preact.js'
import { icon } from '../parts.js'
import { go, inspect, route } from '../route.js'
import { theme } from '../theme.js'
import { draw } from './draw.js'
import { stateOf } from './phase.js'

/** @import { Scene } from './scene.js' */

/** If a frame takes longer, in ms, dots jump to their new places instead of gliding. */
const frameBudget = 8

/**
 * Draws a scene whenever it is rendered and while dots glide, and lets mouse and keyboard move the camera and select.
 * @param {{scene: Scene, label: string}} props
 */
export function Canvas({ scene, label }) {
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null))
  const frame = useRef(0)
  const drag = useRef(/** @type {{x: number, y: number, far: number} | undefined} */ (undefined))
  const [tip, setTip] = useState(/** @type {{x: number, y: number, name: string, more: string} | undefined} */ (undefined))
  const [unseen, setUnseen] = useState(0)
  theme.use()

  function paint() {
    const element = canvas.current, pen = element?.getContext('2d', { alpha: false })
    if (!element || !pen) return
    const start = performance.now()
    const width = Math.round(scene.width * devicePixelRatio), height = Math.round(scene.height * devicePixelRatio)
    if (element.width !== width || element.height !== height) Object.assign(element, { width, height })
    pen.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0)
    const glides = scene.progress() < 1
    draw(pen, scene)
    // It shows in the browser's profiler, and to a PerformanceObserver.
    const { duration } = performance.measure('map frame', { start })
    performance.clearMeasures('map frame')
    if (duration > frameBudget) scene.settle()
    setUnseen(scene.outOfView())
    if (glides) repaint()
  }

  function repaint() {
    cancelAnimationFrame(frame.current)
    frame.current = requestAnimationFrame(paint)
  }

  useEffect(repaint)
  useLayoutEffect(() => {
    const element = canvas.current
    if (!element) return undefined
    const resize = () => {
      Object.assign(scene, { width: element.clientWidth, height: element.clientHeight })
      scene.refit()
      paint()
    }
    const observer = new ResizeObserver(resize)
    observer.observe(element)
    resize()
    return () => {
      observer.disconnect()
      cancelAnimationFrame(frame.current)
    }
  }, [scene])

  /**
   * Returns what is under the pointer.
   * @param {MouseEvent} e
   */
  function target(e) {
    const dot = scene.dotAt(e.offsetX, e.offsetY)
    if (dot) return { href: inspect('object', dot.object.id), name: title(dot.object), more: `${dot.object.class}, zone ${dot.object.zone}` }
    const { x, y } = scene.toPlane(e.offsetX, e.offsetY)
    const at = scene.layout.locationAt(x, y)
    if (!at) return undefined
    const zone = at.panel.zones.get(at.zone)
    const more = zone && !scene.past ? `${count(zone.objects)} objects, ${count(zone.watchers)} watching, ${count(zone.updates)} updates/s` : ''
    const state = scene.past ? undefined : stateOf(at.panel.container, zone)
    return { href: inspect('place', `${at.panel.container.id}/${at.zone}`), name: `Zone ${at.zone}${state ? `, ${state.name}` : ''}`, more }
  }

  /** @param {PointerEvent} e */
  function onPointerDown(e) {
    if (e.button !== 0) return
    canvas.current?.setPointerCapture(e.pointerId)
    drag.current = { x: e.clientX, y: e.clientY, far: 0 }
  }

  /** @param {PointerEvent} e */
  function onPointerMove(e) {
    const from = drag.current
    if (!from) {
      const under = target(e)
      return setTip(under && { ...under, x: Math.min(e.offsetX + 14, scene.width - 220), y: Math.min(e.offsetY + 14, scene.height - 50) })
    }
    const dx = e.clientX - from.x, dy = e.clientY - from.y
    drag.current = { x: e.clientX, y: e.clientY, far: from.far + Math.abs(dx) + Math.abs(dy) }
    if (drag.current.far > 4) scene.pan(dx, dy)
    setTip(undefined)
    repaint()
  }

  /** @param {PointerEvent} e */
  function onPointerUp(e) {
    const clicked = drag.current && drag.current.far <= 4 && target(e)
    drag.current = undefined
    if (clicked) go(clicked.href)
  }

  /** @param {WheelEvent} e */
  function onWheel(e) {
    e.preventDefault()
    scene.zoom(Math.exp(-e.deltaY * (e.deltaMode ? 0.05 : 0.002)), e.offsetX, e.offsetY)
    repaint()
  }

  /** Selects the next or the previous object in view. @param {number} step */
  function cycle(step) {
    const ids = [...scene.dots.values()].filter(d => scene.shows({ x: d.x, y: d.y, w: 0, h: 0 })).map(d => d.object.id).toSorted()
    const id = ids.at((Math.max(ids.indexOf(route.value.params.object ?? ''), Math.min(-step, 0)) + step) % ids.length)
    if (id) go(inspect('object', id))
  }

  /** @type {Record<string, () => void>} */
  const keys = {
    ArrowLeft: () => scene.pan(80, 0), ArrowRight: () => scene.pan(-80, 0), ArrowUp: () => scene.pan(0, 80), ArrowDown: () => scene.pan(0, -80),
    '+': () => scene.zoom(1.5), '=': () => scene.zoom(1.5), '-': () => scene.zoom(1 / 1.5), 0: () => scene.fit(), j: () => cycle(1), k: () => cycle(-1),
  }

  /** @param {string} key */
  function press(key) {
    keys[key]?.()
    repaint()
  }

  function showWorld() {
    scene.showWorld()
    canvas.current?.focus() // the button goes
    repaint()
  }

  /** @param {KeyboardEvent} e */
  function onKeyDown(e) {
    if (!keys[e.key] || e.ctrlKey || e.metaKey || e.altKey) return
    e.preventDefault()
    press(e.key)
  }

  return html`
    <canvas ref=${canvas} tabindex="0" role="application" aria-label=${label} aria-description="Arrow keys move, plus and minus zoom, j and k select an object"
      onPointerDown=${onPointerDown} onPointerMove=${onPointerMove} onPointerUp=${onPointerUp} onPointerCancel=${() => drag.current = undefined}
      onPointerLeave=${() => setTip(undefined)} onWheel=${onWheel} onKeyDown=${onKeyDown} />
    ${tip && html`<div class="tip" style=${{ left: `${tip.x}px`, top: `${tip.y}px` }}><div class="cut">${tip.name}</div><div class="dim">${tip.more}</div></div>`}
    ${unseen > 0 && html`<button class="unseen" title="Show the whole world" onClick=${showWorld}>
      ${`${counted(unseen, 'object')} out of view`}
    </button>`}
    <div class="zoom row">
      <button aria-label="Zoom in" title="Zoom in (+)" onClick=${() => press('+')}>+</button>
      <button aria-label="Zoom out" title="Zoom out (-)" onClick=${() => press('-')}>−</button>
      <button aria-label="Fit to the objects" title="Fit to the objects (0)" onClick=${() => press('0')}>${icon('M2.5 6V2.5H6M10 2.5h3.5V6M13.5 10v3.5H10M6 13.5H2.5V10')}</button>
    </div>`
}
