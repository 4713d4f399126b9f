// The keyboard and the mouse.

import { canvas, toArena } from './draw.js'
import { acts } from './rules.js'

const bindings = Object.entries({ Mouse: acts.rifle, Space: acts.bow, KeyQ: acts.blink, KeyE: acts.board })

/** @type {Set<string>} */
const held = new Set()
/** What was pressed since the last step, so that a short click counts too. @type {Set<string>} */
const tapped = new Set()
let pointer = { X: 0, Y: 0 }

/** @param {string} code */
function press(code) {
  held.add(code)
  tapped.add(code)
}

addEventListener('keydown', e => press(e.code))
addEventListener('keyup', e => held.delete(e.code))
addEventListener('blur', () => held.clear())
addEventListener('pointerup', () => held.delete('Mouse'))
canvas.addEventListener('pointermove', e => (pointer = toArena(e)))
canvas.addEventListener('pointerdown', e => {
  pointer = toArena(e)
  press('Mouse')
})

/** Returns what the player wants for the next step, and where the mouse points. */
export function takeControls() {
  /** @param {string[]} codes */
  const down = (...codes) => Number(codes.some(code => held.has(code) || tapped.has(code)))
  const X = down('KeyD', 'ArrowRight') - down('KeyA', 'ArrowLeft')
  const Y = down('KeyS', 'ArrowDown') - down('KeyW', 'ArrowUp')
  const Act = bindings.find(([code]) => down(code))?.[1] ?? acts.none

  tapped.clear()
  return { X, Y, Act, pointer }
}
