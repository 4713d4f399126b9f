import { connect } from '@otpd/client'
import { predict, timelineOf, type Predictor } from '@otpd/client/predict'
import { schema, type AvatarBody as Body } from '../gen/game'
import { isRefusal, logIn, server, signIn, startAsGuest } from './login'
import { step, type Point } from './rules'

const show = (text: string) => (document.querySelector('#status')!.textContent = text)
onunhandledrejection = e => show(e.reason.message)

const connecting = connect(server, schema, {
  async login(world) {
    await logIn(world)
    await world.follow(await world.own('Avatar'))
  },
  connected: yes => show(yes ? 'Connected' : 'Reconnecting…'),
})

// The form also works if the login is refused.
const form = document.forms[0]
form.guest.onclick = startAsGuest
form.onsubmit = async e => {
  e.preventDefault()
  const login = { Name: form.user.value, Password: form.password.value }
  const world = await connecting.catch(() => undefined)

  if (world && e.submitter === form.up && !form.up.hidden) { // the guest becomes an account, and keeps everything
    await world.Auth.SignUp(login)
    return show(`You are ${await (await world.own('Avatar')).Rename({})} now.`)
  }

  await signIn(login)
  world?.close()
  location.reload()
}

function ended(error: Error) {
  const refused = isRefusal(error)
  show(refused ? `Please sign in again: ${error.message}` : error.message)
  form.up.hidden = true
  form.guest.hidden = !refused
}

const world = await connecting.catch(error => {
  ended(error)
  return new Promise<never>(() => {}) // nothing below runs: the page reloads when the player has signed in
})
Object.assign(window, { world }) // for the browser's console
world.closed.then(ended)
world.on('Auth', { Notice(_, text) { show(text) } }) // from otpd say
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
onkeydown = e => void (e.target instanceof HTMLInputElement || keys.add(e.code))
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
