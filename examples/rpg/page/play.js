// Inputs, prediction of the own hero, and smoothing of everything else.

import { Smoother } from './otpd.js'
import { predict } from './otpd-predict.js'
import { colours, toWorld } from './draw.js'

const reloadSteps = 10, reach = 9
const delay = 200 // milliseconds by which others are drawn late

export const level = xp => 1 + Math.floor(Math.sqrt(xp / 20))
export const distance = (a, b) => Math.hypot(a.X - b.X, a.Y - b.Y)

/** The same as Step in movement.go. */
function step(b, stick) {
  const speed = stick.X && stick.Y ? 0.14 : 0.2, wall = b.Inside ? 11 : 39
  const walk = (at, by) => Math.min(Math.max(at + by * speed, -wall), wall)
  return { X: walk(b.X, stick.X), Y: walk(b.Y, stick.Y), Reload: b.Reload ? b.Reload - 1 : stick.Fire ? reloadSteps : 0 }
}

const between = (a, b, f) => (distance(a, b) > 3 ? b : { ...b, X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f })

export function play(world) {
  const smoothers = new WeakMap(), keys = new Set(), mouse = { x: 0, y: 0 }
  let predictor, moved = false

  const game = {
    me: undefined,
    effects: [],
    corrections: 0,
    /** The objects of a class that are in the same place. Friends and the party are known wherever they are. */
    here: type => world.all(type).filter(o => o.parent === game.me?.parent),
    /** Where an object is drawn. */
    at: o => (o === game.me ? predictor.shown : (smoothers.get(o)?.at(world.now()) ?? o.Pos ?? o.Body)),
    update() {
      for (let n = predictor?.due() ?? 0; n > 0; n--) input()
    },
  }
  const effect = (kind, at, more) => game.effects.push({ kind, at, since: performance.now(), ...more })
  const float = (o, text, colour) => o.parent === game.me?.parent && effect('text', game.at(o), { text, colour })
  const targets = () => [...game.here('Slime'), ...game.here('Hero').filter(h => h.id === game.me.Opponent)]

  function input() {
    const held = (...codes) => +codes.some(c => keys.has(c)), body = predictor.value
    const stick = {
      X: held('KeyD', 'ArrowRight') - held('KeyA', 'ArrowLeft'), Y: held('KeyS', 'ArrowDown') - held('KeyW', 'ArrowUp'),
      Fire: !!held('Mouse', 'Space'), Aim: 0, Seen: new Date(world.now() - delay),
    }
    const busy = stick.X || stick.Y || stick.Fire || body.Reload
    if (!busy && !moved) return // one more input after stopping tells the others' smoothers that it stands
    moved = busy
    if (stick.Fire) {
      const nearest = targets().map(game.at).sort((a, b) => distance(a, body) - distance(b, body))[0]
      const to = held('Space') && nearest ? nearest : toWorld(mouse)
      stick.Aim = Math.atan2(to.Y - body.Y, to.X - body.X)
    }
    predictor.input(stick)
    if (predictor.value.Reload === reloadSteps) effect('shot', predictor.value, { to: shotEnd(predictor.value, stick.Aim) })
  }

  /** Where the own shot is drawn to, at once. Whether it hits is for the server to say. */
  function shotEnd(from, aim) {
    const toward = d => ({ X: from.X + Math.cos(aim) * d, Y: from.Y + Math.sin(aim) * d })
    const hits = targets().map(o => [distance(from, game.at(o)), o]).filter(([d, o]) => distance(toward(d), game.at(o)) < 0.4 + 0.25 * (o.Size ?? 0.8))
    return toward(Math.min(reach, ...hits.map(([d]) => d)))
  }

  function smooth(o, spot) {
    smoothers.set(o, new Smoother(between, delay))
    smoothers.get(o).set(world.now(), spot)
  }
  const hurt = (o, now, old) => now < old && float(o, `${now - old}`, o.Size ? '#fff' : '#ff8080')

  world.on('Hero', {
    enter(h) {
      if (!h.owned) return smooth(h, h.Body)
      game.me = h
      document.activeElement.blur() // keys are for the game now
      predictor = predict(world, h, 'Body', step, { between, corrected: () => game.corrections++ })
    },
    Body: (h, body) => smoothers.get(h)?.add(+body.At, body),
    Shot: (h, to) => !h.owned && h.parent === game.me?.parent && effect('shot', game.at(h), { to }),
    HP: hurt,
    XP: (h, now, old) => (level(now) > level(old) ? float(h, `Level ${level(now)}!`, colours.gold) : h.owned && float(h, `+${now - old} xp`, '#b9c8ff')),
    Gold: (h, now, old) => now > old && float(h, `+${now - old} gold`, colours.gold),
    BagEntry: (h, item, now = 0, old = 0) => now > old && float(h, `+ ${item}`, colours[item]),
  })
  world.on('Slime', {
    enter: s => smooth(s, s.Pos),
    Pos: (s, pos) => smoothers.get(s).add(+pos.At, pos),
    HP: hurt,
    leave: s => s.HP <= 0 && effect('splash', game.at(s), { size: s.Size }),
  })

  addEventListener('keydown', e => {
    if (e.target.matches('input, select') || e.ctrlKey || e.metaKey) return
    if (e.code === 'Space' && game.me) e.preventDefault() // it would press the last button again
    keys.add(e.code)
  })
  addEventListener('keyup', e => keys.delete(e.code))
  addEventListener('blur', () => keys.clear())
  addEventListener('pointermove', e => Object.assign(mouse, { x: e.x, y: e.y }))
  addEventListener('pointerdown', e => e.target.matches('canvas') && keys.add('Mouse') && Object.assign(mouse, { x: e.x, y: e.y }))
  addEventListener('pointerup', () => keys.delete('Mouse'))
  return game
}
