// Steering, the scores and the result of a match.

import { onClick } from './actions.js'
import * as draw from './draw.js'
import { $, clock, showText } from './show.js'

/** @typedef {import('./login.js').World} World */

const [right, down, left, up] = [0, 1, 2, 3] // as in paint.go

/** @type {Record<string, number>} */
const keys = {
  ArrowRight: right, ArrowDown: down, ArrowLeft: left, ArrowUp: up,
  KeyD: right, KeyS: down, KeyA: left, KeyW: up,
}

/** @param {World} world */
export function setUpMatch(world) {
  /** @param {number} heading */
  async function steer(heading) {
    const me = await world.own('Player'), match = world.all('Match').find(m => m.id === me.Match)
    if (match && !match.Over && match.Seats.some(seat => seat.Player === me.id)) {
      await match.Steer(heading).catch(console.warn) // the player sees that the roller has not turned
    }
  }

  onkeydown = e => void (e.code in keys && !e.repeat && steer(keys[e.code]))
  onSwipe(steer)

  for (const button of [$('#back'), $('#stop')]) onClick(world, button, me => me.Dismiss({}))
  onClick(world, $('#again'), async me => {
    await me.Dismiss({})
    await me.Queue(true)
  })
}

/** Reports each turn of a finger, which may stay on the screen. @param {(heading: number) => void} turn */
function onSwipe(turn) {
  let x = 0, y = 0, last = -1

  $('canvas').onpointerdown = e => void ([x, y, last] = [e.clientX, e.clientY, -1])
  $('canvas').onpointermove = e => {
    const dx = e.clientX - x, dy = e.clientY - y
    if (!e.buttons || Math.hypot(dx, dy) < 20) return

    const heading = Math.abs(dx) > Math.abs(dy) ? (dx > 0 ? right : left) : (dy > 0 ? down : up)
    if (heading !== last) turn(heading)
    x = e.clientX
    y = e.clientY
    last = heading
  }
}

/** @param {World} world @param {import('../gen/game').OwnPlayer} me @param {import('../gen/game').Match} match */
export function showMatch(world, me, match) {
  const seat = match.Seats.find(s => s.Player === me.id)
  const scores = [1, 2].map(color => match.Floor.filter(tile => tile === color).length)
  const secondsTo = (/** @type {Date} */ time) => Math.max(0, Math.ceil((+time - world.now()) / 1000))

  draw.floor(match.id, match.Floor)
  match.Rollers.forEach((roller, i) => draw.roller(i, roller, match.Seats[i], match.Seats[i] === seat))
  if (secondsTo(match.Starts)) draw.countdown(secondsTo(match.Starts))

  showText('#score0', String(scores[0]))
  showText('#score1', String(scores[1]))
  showText('#clock', clock(secondsTo(match.Ends) - secondsTo(match.Starts)))
  showText('#hint', match.Over ? '' : seat ? 'Swipe, or use the arrow keys or WASD.' : 'You are watching.')
  $('#stop').hidden = Boolean(seat) || match.Over

  $('#result').hidden = !match.Over
  $('#again').hidden = $('#gain').hidden = !seat
  if (match.Over) showResult(scores, seat)
}

/**
 * @param {number[]} scores
 * @param {{ Team: number, Rating: number, Gain: number }} [seat] is missing for a spectator.
 */
function showResult(scores, seat) {
  const winner = scores[0] > scores[1] ? 0 : 1

  if (scores[0] === scores[1]) showText('#verdict', 'A draw')
  else if (seat) showText('#verdict', seat.Team === winner ? 'You win!' : 'You lose')
  else showText('#verdict', `${['Orange', 'Teal'][winner]} wins`)

  if (seat) showText('#gain', `Rating ${seat.Rating + seat.Gain} (${seat.Gain < 0 ? '−' : '+'}${Math.abs(seat.Gain)})`)
}
