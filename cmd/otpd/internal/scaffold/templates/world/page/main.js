import { predict, timelineOf } from './otpd-predict.js'
import * as draw from './draw.js'
import { edge, step } from './rules.js'
import { join, openAccount } from './session.js'

const $ = selector => document.querySelector(selector)
const show = text => ($('#status').textContent = text)

const world = await join({
  enter: async world => world.follow(await world.own('Avatar')),
  say: show,
  hasProgress: world => world.all('Avatar').some(a => a.owned && a.Score > 0),
})
$('#account').onclick = openAccount
show('Collect coins, and light up the island!')

// The own avatar is predicted, so it moves at once. The timeline shows the others a little late, at an even speed.
const timeline = timelineOf(world)
let mine
world.on('Avatar', {
  enter(a) {
    if (a.owned) mine = predict(world, a, 'Body', step)
    showScore(a)
  },
  Score: showScore,
})

function showScore(a) {
  if (a.owned) $('#score').textContent = a.Score
}

async function placeLantern() {
  const me = await world.own('Avatar')
  await me.Place({})
  show('Your lantern stays, even if the server restarts.')
}
$('#place').onclick = placeLantern

const keys = new Set(), held = (...codes) => +codes.some(code => keys.has(code))
onkeydown = e => {
  keys.add(e.code)
  if (e.code === 'Space' && !e.repeat && e.target.tagName !== 'BUTTON') placeLantern()
}
onkeyup = e => void keys.delete(e.code)
onblur = () => keys.clear()

let finger // the avatar walks toward it
const toward = axis => (finger ? Math.sign(Math.trunc(finger[axis])) : 0)
onpointerdown = onpointermove = onpointerup = onpointercancel = e => {
  finger = e.buttons && e.target === $('canvas') ? draw.fromCenter(e) : null
}

requestAnimationFrame(function frame() {
  const X = held('ArrowRight', 'KeyD') - held('ArrowLeft', 'KeyA') || toward('X')
  const Y = held('ArrowDown', 'KeyS') - held('ArrowUp', 'KeyW') || toward('Y')
  for (let n = mine?.due(); n > 0 && (X || Y); n--) mine.input({ X, Y })

  timeline.advance()
  const avatars = timeline.draw('Avatar', 'Body')

  draw.island(mine?.shown ?? { X: 0, Y: 0 }, edge)
  for (const coin of world.all('Coin')) draw.coin(coin.Pos)
  for (const lantern of world.all('Lantern')) draw.lantern(lantern.Pos)
  for (const { object: a, position } of avatars) draw.avatar(position, a.id, world.now() - a.Body.At < 250)
  draw.finish()

  for (const { object: a, position } of avatars) draw.label(position, `${a.Name}: ${a.Score}`)
  requestAnimationFrame(frame)
})
