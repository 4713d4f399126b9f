import { predict, timelineOf, type Predictor } from '@otpd/client/predict'
import { schema, type AvatarBody as Body } from '../gen/game'
import { step, type Point } from './rules'
import { join, openAccount } from './session.js'

const show = (text: string) => (document.querySelector('#status')!.textContent = text)

const world = await join({
  schema,
  enter: async world => world.follow(await world.own('Avatar')),
  say: show,
  hasProgress: world => world.all('Avatar').some(a => a.owned && a.Score > 0),
})
document.querySelector<HTMLElement>('#account')!.onclick = openAccount
show('Collect the coins!')

// The own avatar is predicted, so it moves at once. The timeline shows the others a little late, at an even speed.
const timeline = timelineOf(world)
let mine: Predictor<Body, Point> | undefined
world.on('Avatar', {
  enter(a) {
    if (a.owned) mine = predict(world, a, 'Body', step)
  },
})

const keys = new Set<string>(), held = (...codes: string[]) => +codes.some(code => keys.has(code))
onkeydown = e => void keys.add(e.code)
onkeyup = e => void keys.delete(e.code)
onblur = () => keys.clear()
document.querySelector<HTMLElement>('#place')!.onclick = async () => (await world.own('Avatar')).Place({})

const canvas = document.querySelector('canvas')!, pen = canvas.getContext('2d')!
let finger: Point | null // the avatar walks to it
const metres = (offset: number) => (offset / canvas.clientWidth * 600 - 300) / 14
const toward = (axis: 'X' | 'Y') => finger && mine ? Math.sign(Math.trunc(2 * (finger[axis] - mine.shown[axis]))) : 0
onpointerdown = onpointermove = onpointerup = e => void (finger = e.buttons && e.target === canvas ? { X: metres(e.offsetX), Y: metres(e.offsetY) } : null)
function dot({ X, Y }: Point, radius: number, colour: string, label = '') {
  Object.assign(pen, { fillStyle: colour, textAlign: 'center', font: '13px system-ui' }).beginPath()
  pen.arc(300 + X * 14, 300 + Y * 14, radius, 0, 2 * Math.PI)
  pen.fill()
  pen.fillText(label, 300 + X * 14, 286 + Y * 14)
}

requestAnimationFrame(function frame() {
  const X = held('ArrowRight', 'KeyD') - held('ArrowLeft', 'KeyA') || toward('X'), Y = held('ArrowDown', 'KeyS') - held('ArrowUp', 'KeyW') || toward('Y')
  for (let n = mine?.due() ?? 0; n > 0 && (X || Y); n--) mine!.input({ X, Y })

  timeline.advance()
  pen.clearRect(0, 0, 600, 600)
  for (const lantern of world.all('Lantern')) dot(lantern.Pos, 14, '#f0a03080')
  for (const coin of world.all('Coin')) dot(coin.Pos, 5, 'gold')
  for (const { object: a, position } of timeline.draw('Avatar', 'Body')) {
    if (a) dot(position, 9, a.owned ? 'white' : 'skyblue', `${a.Name}: ${a.Score}`)
  }
  requestAnimationFrame(frame)
})
