// Inputs, prediction of the own hero, and the timeline for everything else.

import { predict, timelineOf } from './otpd-predict.js'
import { colours, toWorld } from './draw.js'

const reloadSteps = 10, reach = 9

export const level = xp => 1 + Math.floor(Math.sqrt(xp / 20))
export const distance = (a, b) => Math.hypot(a.X - b.X, a.Y - b.Y)

/** The same as Step in movement.go. */
function step(b, stick) {
  const speed = stick.X && stick.Y ? 0.14 : 0.2, wall = b.Inside ? 11 : 39
  const walk = (at, by) => Math.min(Math.max(at + by * speed, -wall), wall)
  return { X: walk(b.X, stick.X), Y: walk(b.Y, stick.Y), Reload: b.Reload ? b.Reload - 1 : stick.Fire ? reloadSteps : 0 }
}

export function play(world) {
  const timeline = timelineOf(world)
  const places = new WeakMap() // where each object was last drawn
  const keys = new Set(), mouse = { x: 0, y: 0 }
  let predictor

  const game = {
    me: undefined,
    /** The objects that this frame shows, by class. */
    drawn: { Hero: [], Slime: [], Loot: [] },
    effects: [],
    corrections: 0,
    /** The objects of a class that are in the same place. Friends and the party are known wherever they are. */
    here: type => world.all(type).filter(o => o.parent === game.me?.parent),
    /** Where an object is drawn. */
    at: o => places.get(o) ?? o.Pos ?? o.Body,
    update() {
      for (let n = predictor?.due() ?? 0; n > 0; n--) input()

      timeline.advance()
      game.drawn = { Hero: place('Hero', 'Body'), Slime: place('Slime', 'Pos'), Loot: place('Loot', 'Pos') }
    },
  }
  const effect = (kind, at, more) => game.effects.push({ kind, at, since: performance.now(), ...more })
  const float = (o, text, colour) => o.parent === game.me?.parent && effect('text', game.at(o), { text, colour })
  const targets = () => [...game.drawn.Slime, ...game.drawn.Hero.filter(h => h.id === game.me.Opponent)]

  /** Notes where the timeline has the objects of a class, and returns those that are in the same place as the hero. */
  function place(type, field) {
    const here = timeline.draw('Hero', 'Body').find(h => h.object === game.me)?.parent
    const drawn = timeline.draw(type, field).filter(o => o.parent === here)
    for (const { object, position } of drawn) places.set(object, position)
    return drawn.map(o => o.object)
  }

  function input() {
    const held = (...codes) => +codes.some(c => keys.has(c)), body = predictor.value
    const stick = {
      X: held('KeyD', 'ArrowRight') - held('KeyA', 'ArrowLeft'), Y: held('KeyS', 'ArrowDown') - held('KeyW', 'ArrowUp'),
      Fire: !!held('Mouse', 'Space'), Aim: 0,
    }
    const busy = stick.X || stick.Y || stick.Fire || body.Reload
    if (!busy) return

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

  /** Makes a handler wait until its moment is drawn. The own hero is drawn in the present. */
  const whenDrawn = handler => (o, ...args) =>
    (o.owned ? handler(o, ...args) : timeline.later(() => handler(o, ...args)))
  const hurt = whenDrawn((o, now, old) => now < old && float(o, `${now - old}`, o.Size ? '#fff' : '#ff8080'))

  world.on('Hero', {
    enter(h) {
      if (!h.owned) return
      game.me = h
      document.activeElement.blur() // keys are for the game now
      predictor = predict(world, h, 'Body', step, { corrected: () => game.corrections++ })
    },
    Shot: whenDrawn((h, to) => !h.owned && h.parent === game.me?.parent && effect('shot', game.at(h), { to })),
    HP: hurt,
    XP: (h, now, old) => (level(now) > level(old) ? float(h, `Level ${level(now)}!`, colours.gold) : h.owned && float(h, `+${now - old} xp`, '#b9c8ff')),
    Gold: (h, now, old) => now > old && float(h, `+${now - old} gold`, colours.gold),
    BagEntry: (h, item, now = 0, old = 0) => now > old && float(h, `+ ${item}`, colours[item]),
  })
  world.on('Slime', {
    HP: hurt,
    leave: whenDrawn(s => s.HP <= 0 && effect('splash', game.at(s), { size: s.Size })),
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
