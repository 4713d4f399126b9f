// The street of examples/tavern in a browser. Walk with the arrow keys or WASD.
//
// The page is served by otpd demo. To serve it from elsewhere, put the daemon's /otpd.js beside it, and say where the server is:
// index.html?server=http://127.0.0.1:7198

import { draw } from './draw.js'
import { connect, Smoother } from './otpd.js' // never from that server: anybody can send a link that names one

const asked = new URLSearchParams(location.search)
const server = asked.get('server') ?? new URL('.', location.href).href
const $ = id => document.getElementById(id)

const speed = 12 // metres per second
const reach = 6 // how near one has to be to a door, a keg or a bell
const middle = (a, b, f) => ({ X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })

let me // my avatar
const here = { x: 0, y: 0 } // where I am

// Everybody who opens the page gets an account. The browser keeps a token for it, which expires and can be revoked, and no password.
// Each server has its own entry, so that a link to another one cannot collect the token.
const entry = `street ${server}`
let who = JSON.parse(localStorage.getItem(entry) ?? '{}')
localStorage.removeItem('street') // earlier versions of this page kept a password there

/** Logs in with the token, or as a new guest if there is no valid one. */
async function logIn(world) {
  const resumed = who.Secret && await world.Auth.Resume({ Secret: who.Secret }).catch(why => {
    if (why.code !== 11) throw why // 11: denied
  })
  if (resumed) return
  const Name = `guest-${Math.floor(Math.random() * 1e6)}`
  await world.Auth.Register({ Name, Password: crypto.getRandomValues(new Uint32Array(4)).join('-') })
  who = { Name, Secret: (await world.Auth.Token({ Device: 'browser' })).Secret }
  localStorage.setItem(entry, JSON.stringify(who))
}

const world = await connect(server, null, {
  carrier: asked.get('carrier') ?? undefined,
  // Not after a lost connection, nor when the page was reloaded: then the session goes on.
  async login(world) {
    await logIn(world)
    await world.Realm.Enter({ Name: who.Name })
  },
  connected(yes) { $('lost').hidden = yes },
})
const ways = new Map() // of the others: a Smoother each
const words = new Map() // what somebody said last, and until when it is shown
const rung = new Map() // until when a bell swings

world.on('Avatar', {
  enter(a) {
    ways.set(a, new Smoother(middle))
    if (a.Pos.At) ways.get(a).set(world.now(), a.Pos) // one that has just come hears next where it is
    if (a.owned) play(a)
  },
  leave(a) { ways.delete(a) },
  Pos(a, now) {
    ways.get(a).add(Number(now.At) / 1000, now)
    if (a.owned) Object.assign(here, { x: now.X, y: now.Y }) // the server puts it there
  },
  Say(a, text) { say(a, text) },
})
world.on('Bell', {
  Ring(bell) { rung.set(bell, performance.now() + 1500) },
})
world.closed.then(why => { $('place').textContent = `${why.forPlayer} Reload the page to come back.` })

/** Begins to play with an avatar: the first one, or another one after the server was restarted. */
async function play(avatar) {
  Object.assign(here, { x: avatar.Pos.X, y: avatar.Pos.Y })
  await world.follow(avatar)
  me = window.me = avatar // for the console, and for tests
}

const position = () => ({ X: here.x, Y: here.y, At: Math.round(world.now() * 1000) })

/** The nearest object of a class that is where I am, if it is in reach. */
function near(type) {
  const distance = o => Math.hypot(o.Pos.X - here.x, o.Pos.Y - here.y)
  return world.all(type).filter(o => o.parent === me.parent && distance(o) < reach).sort((a, b) => distance(a) - distance(b))[0]
}

function say(a, text) { words.set(a, { text, until: performance.now() + 5000 }) }

/** Goes into the tavern at whose door I stand, or out of the one that I am in. */
async function door() {
  const inside = world.find(me.parent)
  const house = inside?.type === 'Tavern' ? inside : near('Tavern')
  if (!house) return
  Object.assign(here, house === inside ? { x: house.Pos.X, y: house.Pos.Y } : { x: 0, y: 0 })
  await (house === inside ? world.move(me, house.parent, house.zone, { Pos: position() }) : world.move(me, house.id, 1, { Pos: position() }))
}

async function buy() {
  const keg = near('Keg')
  if (!keg) return
  const item = keg.Beer === 'pale' ? 'beer' : keg.Beer
  await me.Buy({ Item: item }).then(r => say(me, `a ${r.Item} for ${r.Paid} gold`), why => say(me, why.message))
}

async function ring() {
  const bell = near('Bell')
  if (!bell) return
  rung.set(bell, performance.now() + 1500)
  await bell.Ring(who.Name)
}

$('door').onclick = door
$('buy').onclick = buy
$('ring').onclick = ring
$('say').onkeydown = e => {
  e.stopPropagation()
  if (e.key === 'Escape') e.target.blur()
  if (e.key !== 'Enter') return
  const text = e.target.value.trim()
  e.target.value = ''
  e.target.blur()
  if (!text || !me?.here) return
  say(me, text)
  me.Say(text)
}

const keys = new Set()
onkeydown = e => {
  if (e.ctrlKey || e.metaKey || e.altKey || !me?.here) return
  if (e.code === 'Enter') $('say').focus()
  else if (!e.repeat) ({ KeyE: door, KeyB: buy, KeyR: ring })[e.code]?.()
  keys.add(e.code)
}
onkeyup = e => keys.delete(e.code)
onblur = () => keys.clear()
const held = (...codes) => (codes.some(c => keys.has(c)) ? 1 : 0)

/** Shows a text. One that is the same would be laid out again, too. */
function show(id, text) {
  if ($(id).textContent !== text) $(id).textContent = text
}

let before = performance.now()
let told = 0 // when my place was sent last
let moving = false
function frame(now) {
  const seconds = Math.min((now - before) / 1000, 0.1)
  before = now
  requestAnimationFrame(frame)
  if (!me?.here) return
  const x = held('ArrowRight', 'KeyD') - held('ArrowLeft', 'KeyA')
  const y = held('ArrowUp', 'KeyW') - held('ArrowDown', 'KeyS')
  const most = me.parent === '#1000' ? 99 : 9 // the street, or the room in a tavern
  const step = (speed * seconds) / (Math.hypot(x, y) || 1)
  here.x = Math.max(-most, Math.min(most, here.x + x * step))
  here.y = Math.max(-most, Math.min(most, here.y + y * step))
  // Ten times a second while I walk, and once more when I stand.
  if ((x || y || moving) && now - told > 100) {
    moving = !!(x || y)
    told = now
    world.set(me, { Pos: position() })
  }
  for (const id of ['door', 'buy', 'ring']) $(id).disabled = !near({ door: 'Tavern', buy: 'Keg', ring: 'Bell' }[id]) && !(id === 'door' && me.parent !== '#1000')
  show('place', `${world.find(me.parent)?.Name ?? 'Silly Street'}, ${ways.size} in view, by ${world.carrier}`)
  show('purse', `${who.Name}: ${me.Gold} gold, ${me.HP} health`)
  draw(world, me, here, a => (a === me ? { X: here.x, Y: here.y } : ways.get(a)?.at(world.now()) ?? a.Pos), words, rung)
}
requestAnimationFrame(frame)

Object.assign(window, { world, here })
