// Connecting, the controls, and the panels.

import { connect, Smoother } from './otpd.js'
import { predict } from './otpd-predict.js'
import { colours, draw, toWorld } from './draw.js'
import { amount, costs, distance, reach, ripeAfter, step, surface, tile, wet } from './rules.js'

const $ = selector => document.querySelector(selector)
function el(tag, properties, ...children) {
  const e = Object.assign(document.createElement(tag), properties)
  e.append(...children)
  return e
}

let noticeTimer
function notice(text, duration = 2500) {
  $('#notice').textContent = text
  clearTimeout(noticeTimer)
  if (duration < Infinity) noticeTimer = setTimeout(notice, duration, '', Infinity)
}

// Each ?player= is another guest, so that one browser can play with itself.
const player = new URLSearchParams(location.search).get('player') ?? '1'
const token = `sandbox token ${player}`, progress = `sandbox goals ${player}`
$('#friend').href = `?player=${(Number(player) || 1) + 1}`

const world = await connect(new URL('.', location).href, null, {
  async login(session) { // runs again after a restart of the server
    localStorage.setItem(token, (await session.Auth.Guest({ Secret: localStorage.getItem(token) ?? '' })).Token.Secret)
    await session.follow(await session.own('Player'))
  },
  connected: up => notice(up ? '' : 'Reconnecting…', Infinity),
}).catch(error => {
  notice(error.message, Infinity)
  throw error
})
world.closed.then(error => notice(`${error.message} Reload to play on.`, Infinity))
world.on('Auth', { Notice(_, text) { notice(text, 15000) } }) // from otpd say
notice('')

const smoothers = new WeakMap(), keys = new Set(), mouse = { x: 0, y: 0 }
let predictor, near = [], actedAt = 0

const game = {
  me: undefined,
  /** The player's predicted body in this frame, and the boat that it sails. */
  shown: undefined,
  boat: undefined,
  facing: 1,
  walking: false,
  tool: 'axe',
  effects: [],
  corrections: 0,
  swungAt: 0,
  /** When each object was last hit. */
  struck: new WeakMap(),
  /** The objects of a class that are on the player's map. */
  here: type => world.all(type).filter(o => o.parent === game.me?.parent),
  cargo: boat => world.all('Thing').filter(t => t.parent === boat.id),
  /** Where an object is drawn. The boat that the player sails is predicted with the player. */
  at(o) {
    if (o === game.me || o === game.boat) return game.shown ?? predictor.shown
    return smoothers.get(o)?.at(world.now()) ?? o.Pos ?? o.Body
  },
  /** The nearest thing that E or Space would act on. */
  usable: () => nearest(near.filter(t => ['chest', 'boat', 'ladder'].includes(t.Kind))),
  target: () => nearest(game.here('Wolf')) ?? nearest(near.filter(t => ['tree', 'rock', 'crystal', 'sack'].includes(t.Kind) || ripe(t))),
  pointed: () => tile(toWorld(mouse)),
  /** Whether the server's rate allows another action. */
  ready: () => performance.now() - actedAt > 260,
}
Object.assign(window, { world, game }) // for the browser's console

const ripe = t => t.Kind === 'crop' && world.now() - t.Since >= ripeAfter
const nearest = (list, to = predictor.value, within = reach - 0.7) =>
  list.filter(o => distance(o.Pos, to) < within).toSorted((a, b) => distance(a.Pos, to) - distance(b.Pos, to))[0]
const effect = (at, more) => game.effects.push({ at, since: performance.now(), ...more })

// Moving objects are drawn a little late, between the positions that were sent.
const between = (a, b, f) => (distance(a, b) > 3 ? b : { ...b, X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })
function smooth(o) {
  smoothers.set(o, new Smoother(between, 150))
  smoothers.get(o).set(world.now(), o.Pos ?? o.Body)
}
const moved = (o, to) => smoothers.get(o)?.add(world.now(), to)
function hit(o) {
  game.struck.set(o, performance.now())
  effect(game.at(o), { chips: colours[o.Kind ?? 'wolf'] })
}

world.on('Player', {
  enter(p) {
    if (!p.owned) return smooth(p)
    game.me = p
    predictor = predict(world, p, 'Body', (body, stick) => step(body, stick, near), { between, corrected: () => game.corrections++ })
  },
  Body: moved,
  HP(p, now, old) {
    if (now < old) game.struck.set(p, performance.now())
    if (p.owned && now > old && old <= 10 && !p.Body.X && !p.Body.Y) notice('The wolves got you. Your bag lies where you fell.', 6000)
  },
  BagEntry: (p, item, now = 0, old = 0) => now > old && effect(game.at(p), { text: `+${amount([item, now - old])}`, colour: colours[item] }),
})
world.on('Wolf', { enter: smooth, Pos: moved, Hits: hit })
world.on('Thing', { enter: t => t.Kind === 'boat' && smooth(t), Pos: moved, Hits: hit })

/** Makes a call, and resolves to whether that worked. */
async function act(call, argument) {
  if (!argument || !game.ready()) return false
  actedAt = performance.now()
  if (call === 'Hit') game.swungAt = actedAt
  return game.me[call](argument).then(() => true, error => (notice(`${error.message.replace(/^.*: /, '')}.`.replace(/^./, c => c.toUpperCase())), false))
}

async function strike(target) {
  const harvest = target && ripe(target)
  if (await act('Hit', target?.id) && !target.here) achieve(harvest ? 'harvest' : `hit ${target.Kind ?? 'wolf'}`)
}

async function click() {
  const at = game.pointed(), kind = game.tool
  if (kind === 'axe') return strike(nearest([...game.here('Wolf'), ...near], toWorld(mouse), 1.3))
  if (!near.some(t => distance(t.Pos, at) < 0.5) && await act('Build', { Kind: kind, At: at })) achieve(`build ${kind}`)
}

async function use() {
  const thing = game.usable()
  if (await act('Use', thing?.id)) achieve(`use ${thing.Kind}`)
}

// The goals only show the way. The server knows nothing of them.
const goals = {
  'hit tree': 'Fell a tree: stand near it, and hold Space.',
  'build wall': 'Build a wall: press 2, and click.',
  'build crop': 'Pull up a sprout with the axe, and plant its seed. It ripens in a minute, also while you are away.',
  'use chest': 'Build a chest, and fill it with E.',
  'build boat': 'Build a boat on the lake. Swim to it to sail.',
  'use boat': 'Load a chest from the shore: press E at the boat.',
  'use ladder': 'Climb down a ladder with E.',
  'hit crystal': 'Mine a crystal in the cave.',
  'build lamp': 'Build a lamp against the night.',
  'hit wolf': 'Fight off a wolf. Walls and water stop them.',
  'harvest': 'Harvest a ripe crop. It heals you.',
  'far': 'Get 200 m from home. All will be as you left it.',
}
const achieved = new Set(JSON.parse(localStorage.getItem(progress) ?? '[]'))
const showGoals = () => $('#goals').replaceChildren(...Object.entries(goals).map(([name, text], i) =>
  el('li', { className: achieved.has(name) ? 'done' : '', value: i + 1 }, text)))
function achieve(name) {
  if (!goals[name] || achieved.has(name)) return
  localStorage.setItem(progress, JSON.stringify([...achieved.add(name)]))
  showGoals()
}
showGoals()

const tools = ['axe', ...Object.keys(costs)]
$('nav').append(...tools.map((name, i) => el('button', { name, onclick: e => { game.tool = name; e.currentTarget.blur() } },
  el('kbd', {}, i + 1), ` ${name}`, el('small', {}, Object.entries(costs[name] ?? {}).map(amount).join(', ') || 'click to hit'))))
$('#bag').append(...['wood', 'stone', 'seeds', 'gems'].map(id => el('span', { id, style: `--colour: ${colours[id]}` })))

function showPanels({ Bag, HP, Body, parent }) {
  const show = (e, text) => e.textContent === text || (e.textContent = text), far = Math.hypot(Body.X, Body.Y)
  const way = ['west', 'northwest', 'north', 'northeast', 'east', 'southeast', 'south', 'southwest'].at(Math.round(Math.atan2(Body.Y, Body.X) * 4 / Math.PI))
  $('meter').value = HP
  for (const e of $('#bag').children) show(e, amount([e.id, Bag[e.id] ?? 0]))
  show($('#where'), parent === surface ? (far < 8 ? 'At home.' : `Home is ${Math.round(far)} m ${way}.`) : 'In the cave.')
  for (const b of $('nav').children) {
    b.ariaPressed = b.name === game.tool
    b.classList.toggle('dear', Object.entries(costs[b.name] ?? {}).some(([item, n]) => (Bag[item] ?? 0) < n))
  }
  if (far >= 200) achieve('far')
}

addEventListener('keydown', e => {
  if (e.ctrlKey || e.metaKey) return
  keys.add(e.code)
  if (e.code === 'KeyE' && !e.repeat && game.me) use()
  game.tool = tools[e.code.replace('Digit', '') - 1] ?? game.tool
})
addEventListener('keyup', e => keys.delete(e.code))
addEventListener('blur', () => keys.clear())
addEventListener('pointermove', e => Object.assign(mouse, { x: e.x, y: e.y }))
addEventListener('pointerup', () => keys.delete('Mouse'))
$('canvas').addEventListener('pointerdown', e => {
  Object.assign(mouse, { x: e.x, y: e.y })
  keys.add('Mouse')
  if (game.me) click()
})

requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)
  if (!game.me?.here) return
  const held = (...codes) => +codes.some(code => keys.has(code)), things = game.here('Thing')
  const stick = { X: held('KeyD', 'ArrowRight') - held('KeyA', 'ArrowLeft'), Y: held('KeyS', 'ArrowDown') - held('KeyW', 'ArrowUp') }
  near = things.filter(t => distance(t.Pos, predictor.value) < 8)
  for (let n = predictor.due(); n > 0 && (stick.X || stick.Y); n--) predictor.input(stick)
  if (stick.X) game.facing = stick.X
  game.walking = !!(stick.X || stick.Y)
  game.boat = predictor.value.Sailing && wet(predictor.value) ? nearest(near.filter(t => t.Kind === 'boat'), game.me.Body, 1.3) : undefined
  if (held('Space')) strike(game.target())
  else if (held('Mouse')) click()
  game.shown = predictor.shown
  showPanels(game.me)
  draw(game, things, world.now())
})
