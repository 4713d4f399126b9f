// Connecting, the controls, and the panels.

import { connect, Smoother } from './otpd.js'
import { predict } from './otpd-predict.js'
import { colours, draw, toWorld } from './draw.js'
import { amount, costs, distance, reach, ripeAfter, step, surface, tile, wet } from './rules.js'

/** @import { World } from './otpd.js' */
/** @import { Predictor } from './otpd-predict.js' */
/** @import { Body, Classes, Found, Game, OwnPlayer, Playing, Properties, Spot, Sprite, Stick, Target, Thing, Tool } from '../types/page.js' */

/** @template {string} S @param {S} selector */
const $ = selector => /** @type {Found<S>} */ (document.querySelector(selector))
/** @type {<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, properties: Properties<Tag>, ...children: (Node | string)[]) => HTMLElementTagNameMap[Tag]} */
function el(tag, properties, ...children) {
  const e = Object.assign(document.createElement(tag), properties)
  e.append(...children)
  return e
}

let noticeTimer = 0
/** @type {(text: string, duration?: number) => void} */
function notice(text, duration = 2500) {
  $('#notice').textContent = text
  clearTimeout(noticeTimer)
  if (duration < Infinity) noticeTimer = setTimeout(notice, duration, '', Infinity)
}

// Each ?player= is another guest, so that one browser can play with itself.
const player = new URLSearchParams(location.search).get('player') ?? '1'
const token = `sandbox token ${player}`, progress = `sandbox goals ${player}`
$('#friend').setAttribute('href', `?player=${(Number(player) || 1) + 1}`)

const world = await connect(new URL('.', location.href).href, null, {
  /** @param {World<Classes>} session */
  async login(session) { // runs again after a restart of the server
    localStorage.setItem(token, (await session.Auth.Guest({ Secret: localStorage.getItem(token) ?? '' })).Token.Secret)
    await session.follow(await session.own('Player'))
  },
  connected: up => notice(up ? '' : 'Reconnecting…', Infinity),
}).catch((/** @type {Error & { code?: number }} */ error) => {
  notice(error.message, Infinity)
  if (error.code === 11 && confirm(`${error.message}\nStart as a new guest?`)) { // 11: denied
    localStorage.removeItem(token)
    location.reload()
  }
  throw error
})
world.closed.then(error => notice(`${error.forPlayer} Reload to play on.`, Infinity))
world.on('Auth', { Notice(_, text) { notice(text, 15000) } }) // from otpd say
notice('')

/** @type {WeakMap<Sprite, Smoother<Spot>>} */
const smoothers = new WeakMap()
/** @type {Set<string>} */
const keys = new Set()
const mouse = { x: 0, y: 0 }
/** @type {Predictor<Body, Stick>} */
let predictor
/** @type {Thing[]} */
let near = []
let actedAt = 0

/** @type {Game} */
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

/** @param {Game} game @returns {game is Playing} */
const playing = game => !!game.me?.here
/** @type {(t: Target) => boolean} */
const ripe = t => t.Kind === 'crop' && world.now() - t.Since.getTime() >= ripeAfter
/** @type {<T extends Target>(list: T[], to?: Spot, within?: number) => T | undefined} */
const nearest = (list, to = predictor.value, within = reach - 0.7) =>
  list.filter(o => distance(o.Pos, to) < within).toSorted((a, b) => distance(a.Pos, to) - distance(b.Pos, to))[0]
/** @type {(at: Spot, colour: string | undefined, text?: string) => void} */
const effect = (at, colour, text) => game.effects.push({ at, since: performance.now(), colour, text })

// Moving objects are drawn a little late, between the positions that were sent.
/** @type {<T extends Spot>(a: T, b: T, f: number) => T} */
const between = (a, b, f) => (distance(a, b) > 3 ? b : { ...b, X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })
/** @type {(o: Sprite) => void} */
function smooth(o) {
  smoothers.set(o, new Smoother(between, 150))
  smoothers.get(o)?.set(world.now(), o.Pos ?? o.Body)
}
/** @type {(o: Sprite, to: Spot) => void} */
const moved = (o, to) => smoothers.get(o)?.add(world.now(), to)
/** @type {(o: Target) => void} */
function hit(o) {
  game.struck.set(o, performance.now())
  effect(game.at(o), colours[o.Kind ?? 'wolf'])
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
  BagEntry: (p, item, now = 0, old = 0) => now > old && effect(game.at(p), colours[item], `+${amount([item, now - old])}`),
})
world.on('Wolf', { enter: smooth, Pos: moved, Hits: hit })
world.on('Thing', { enter: t => t.Kind === 'boat' && smooth(t), Pos: moved, Hits: hit })

/**
 * Makes a call, and resolves to whether that worked.
 * @type {(call: (me: OwnPlayer) => Promise<void>) => Promise<boolean>}
 */
async function act(call) {
  if (!game.me || !game.ready()) return false
  actedAt = performance.now()
  return call(game.me).then(() => true, (/** @type {Error & { forPlayer?: string }} */ error) => {
    const text = error.forPlayer ?? 'That did not work'
    notice(text.replace(/\.?$/, '.').replace(/^./, c => c.toUpperCase()))
    return false
  })
}

/** @type {(target: Target | undefined) => Promise<void>} */
async function strike(target) {
  if (!target) return
  const harvest = ripe(target)
  const worked = await act(me => {
    game.swungAt = actedAt
    return me.Hit(target.id)
  })
  if (worked && !target.here) achieve(harvest ? 'harvest' : `hit ${target.Kind ?? 'wolf'}`)
}

async function click() {
  const at = game.pointed(), kind = game.tool
  if (kind === 'axe') return strike(nearest([...game.here('Wolf'), ...near], toWorld(mouse), 1.3))
  if (!near.some(t => distance(t.Pos, at) < 0.5) && await act(me => me.Build({ Kind: kind, At: at }))) achieve(`build ${kind}`)
}

async function use() {
  const thing = game.usable()
  if (thing && await act(me => me.Use(thing.id))) achieve(`use ${thing.Kind}`)
}

// The goals only show the way. The server knows nothing of them.
/** @type {Record<string, string>} */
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
/** @type {Set<string>} */
const achieved = new Set(JSON.parse(localStorage.getItem(progress) ?? '[]'))
const showGoals = () => $('#goals').replaceChildren(...Object.entries(goals).map(([name, text], i) =>
  el('li', { className: achieved.has(name) ? 'done' : '', value: i + 1 }, text)))
/** @type {(name: string) => void} */
function achieve(name) {
  if (!goals[name] || achieved.has(name)) return
  localStorage.setItem(progress, JSON.stringify([...achieved.add(name)]))
  showGoals()
}
showGoals()

const tools = /** @type {Tool[]} */ (['axe', ...Object.keys(costs)])
const buttons = tools.map((name, i) => {
  const cost = Object.entries(costs[name] ?? {})
  const button = el('button', { name }, el('kbd', {}, `${i + 1}`), ` ${name}`, el('small', {}, cost.map(amount).join(', ') || 'click to hit'))
  button.onclick = () => { game.tool = name; button.blur() }
  $('nav').append(button)
  return { button, cost }
})
$('#bag').append(...['wood', 'stone', 'seeds', 'gems'].map(id => el('span', { id, style: `--colour: ${colours[id]}` })))

/** @type {(e: Element, text: string) => void} */
const show = (e, text) => e.textContent === text || (e.textContent = text)
/** @type {(me: OwnPlayer) => void} */
function showPanels({ Bag, HP, Body, parent }) {
  const far = Math.hypot(Body.X, Body.Y)
  const way = ['west', 'northwest', 'north', 'northeast', 'east', 'southeast', 'south', 'southwest'].at(Math.round(Math.atan2(Body.Y, Body.X) * 4 / Math.PI))
  $('meter').value = HP
  for (const e of $('#bag').children) show(e, amount([e.id, Bag[e.id] ?? 0]))
  show($('#where'), parent === surface ? (far < 8 ? 'At home.' : `Home is ${Math.round(far)} m ${way}.`) : 'In the cave.')
  for (const { button, cost } of buttons) {
    button.ariaPressed = String(button.name === game.tool)
    button.classList.toggle('dear', cost.some(([item, n]) => (Bag[item] ?? 0) < n))
  }
  if (far >= 200) achieve('far')
}

addEventListener('keydown', e => {
  if (e.ctrlKey || e.metaKey) return
  keys.add(e.code)
  if (e.code === 'KeyE' && !e.repeat && game.me) use()
  game.tool = tools[Number(e.code.replace('Digit', '')) - 1] ?? game.tool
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

/** @type {(...codes: string[]) => number} */
const held = (...codes) => +codes.some(code => keys.has(code))

requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)
  if (!playing(game)) return
  const things = game.here('Thing')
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
