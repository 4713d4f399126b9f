// Draws the world. Nothing here talks to the server. Lengths are in metres.

const canvas = document.querySelector('canvas'), c = canvas.getContext('2d')
const camera = { X: 0, Y: 0, zoom: 1 }, turn = 2 * Math.PI

export const colours = { gold: '#ffd166', potion: '#ff6b8b', jelly: '#9be564', gem: '#6fe0f5', crown: '#ffb703' }
const slimeColours = ['', '#b8f26d', '#62c6f2', '#c084f5', '#f7705c']
export const heroColour = name => `hsl(${[...name].reduce((h, l) => (h * 31 + l.charCodeAt(0)) % 360, 7)} 65% 58%)`

/** The place in the world of a point of the window. */
export const toWorld = ({ x, y }) => ({ X: camera.X + (x - innerWidth / 2) / camera.zoom, Y: camera.Y + (y - innerHeight / 2) / camera.zoom })

/** A fixed random number from 0 to 1 for a tile, so that all players see the same scenery. */
const noise = (x, y, n = 0) => Math.abs(Math.sin(x * 127.1 + y * 311.7 + n * 74.7) * 43758.5453) % 1

function oval(colour, x, y, rx, ry = rx) {
  c.fillStyle = colour
  c.beginPath()
  c.ellipse(x, y, rx, ry, 0, 0, turn)
  c.fill()
}

function box(colour, x, y, w, h, round = 0) {
  c.fillStyle = colour
  c.beginPath()
  c.roundRect(x, y, w, h, round)
  c.fill()
}

function shape(colour, ...xy) {
  c.fillStyle = colour
  c.beginPath()
  for (let i = 0; i < xy.length; i += 2) c.lineTo(xy[i], xy[i + 1])
  c.fill()
}

function label(text, x, y, colour = '#fff', size = 12) {
  c.save()
  c.translate(x, y)
  c.scale(1 / camera.zoom, 1 / camera.zoom)
  Object.assign(c, { font: `600 ${size}px system-ui, sans-serif`, textAlign: 'center', lineWidth: 3, lineJoin: 'round', strokeStyle: '#000a', fillStyle: colour })
  c.strokeText(text, 0, 0)
  c.fillText(text, 0, 0)
  c.restore()
}

function health(full, y, width) {
  if (full >= 1) return
  box('#0009', -width / 2, y, width, 0.14, 0.07)
  box('#ef6f6c', -width / 2, y, width * Math.max(full, 0), 0.14, 0.07)
}

const shadow = r => oval('#0003', 0, 0.3, r, r * 0.4)

function tree(shade) {
  shadow(1.1)
  box('#6b4a32', -0.2, -0.6, 0.4, 1, 0.1)
  for (let i = 0; i < 3; i++) shape(`hsl(${140 + shade * 20} 42% ${23 + i * 5}%)`, -1.3 + i * 0.28, -0.4 - i * 0.7, 0, -2 - i * 0.7, 1.3 - i * 0.28, -0.4 - i * 0.7)
}

function house(roof) {
  box('#0003', -1.4, 0.1, 3.1, 0.5, 0.25)
  box('#f0e2c0', -1.3, -1.3, 2.6, 1.6, 0.08)
  shape(roof, -1.65, -1.1, -1, -2.5, 1, -2.5, 1.65, -1.1)
  box('#6b4a32', -0.3, -0.7, 0.6, 1, [0.3, 0.3, 0, 0])
  for (const x of [-1.05, 0.6]) box('#ffd166', x, -0.75, 0.45, 0.45, 0.05)
}

function hero(h, game, now) {
  const colour = heroColour(h.Name), bob = now - h.Body.At < 350 ? Math.abs(Math.sin(now / 90)) * 0.12 : 0
  if (h.Sneaking) c.globalAlpha = 0.4
  shadow(0.5)
  c.translate(0, -bob)
  shape(colour, -0.48, 0.35, -0.22, -0.55, 0.22, -0.55, 0.48, 0.35)
  box('#6b4a32', 0.5, -0.85, 0.08, 1.2)
  oval('#fff3b055', 0.54, -0.9, 0.24 + 0.04 * Math.sin(now / 200))
  oval('#fff3b0', 0.54, -0.9, 0.12)
  oval('#ffdcb8', 0, -0.62, 0.3)
  for (const x of [-0.11, 0.11]) oval('#222', x, -0.58, 0.04, 0.06)
  oval(colour, 0, -0.82, 0.48, 0.12)
  shape(colour, -0.28, -0.84, 0.1, -1.5, 0.28, -0.84)
  c.translate(0, bob)
  label(h.Name, 0, -1.7, h.id === game.me.Opponent ? '#ff8080' : game.me.Party.includes(h.id) ? '#9fd4ff' : '#fff')
  if (h.Guild) label(`‹${h.Guild}›`, 0, -2.1, '#8ef0a5', 10)
  health(h.HP / 100, 0.6, 1.1)
}

function slime(s, now) {
  const r = 0.25 + 0.25 * s.Size, squash = Math.sin(now / 160 + parseInt(s.id.slice(-3), 16)) * 0.09
  const w = r * (1 + squash), h = r * 1.5 * (1 - squash), top = 0.35 - h
  shadow(r * 1.1)
  box(slimeColours[s.Size], -w, top, 2 * w, h, [w, w, r * 0.4, r * 0.4])
  oval('#fff7', -w * 0.4, top + h * 0.28, r * 0.2, r * 0.12)
  for (const x of [-0.32, 0.32]) oval('#1d2a30', x * w, top + h * 0.58, r * 0.09, r * 0.14)
  if (s.Size === 4) shape(colours.crown, -0.5, top + 0.15, -0.6, top - 0.55, -0.25, top - 0.25, 0, top - 0.7, 0.25, top - 0.25, 0.6, top - 0.55, 0.5, top + 0.15)
  health(s.HP / (20 * s.Size ** 2), 0.6, 2 * r)
}

function loot({ Goods }, now) {
  const y = Math.sin(now / 250) * 0.08
  shadow(0.3)
  oval('#b8860b', 0, y + 0.04, 0.22)
  oval(colours.gold, 0, y, 0.22)
  if (Goods.Count) shape(colours[Goods.Item], 0, y - 0.95, 0.27, y - 0.6, 0, y - 0.25, -0.27, y - 0.6)
}

/** Draws the ground, and returns what stands on it. */
function ground(inside, arena, now) {
  const things = [], low = toWorld({ x: 0, y: 0 }), high = toWorld({ x: innerWidth, y: innerHeight })
  box(inside ? '#14121c' : '#5a9e54', low.X, low.Y, high.X - low.X, high.Y - low.Y)
  for (let y = Math.floor(low.Y / 2) * 2 - 2; y < high.Y + 4; y += 2) {
    for (let x = Math.floor(low.X / 2) * 2 - 2; x < high.X + 2; x += 2) {
      const n = noise(x, y), edge = Math.max(Math.abs(x + 1), Math.abs(y + 1)), X = x + 2 * noise(x, y, 1), Y = y + 2 * noise(x, y, 2)
      if (inside) {
        if (edge < 14) box(edge > 12 ? '#2a2638' : arena ? `hsl(38 38% ${52 + n * 5}%)` : `hsl(250 12% ${28 + n * 5}%)`, x + 0.04, y + 0.04, 1.92, 1.92, 0.15)
        if (edge === 13 && n < 0.3) things.push([{ X: x + 1, Y: y + 1 }, () => { oval('#ffb70322', 0, 0, 1.4 + 0.1 * Math.sin(now / 90 + x)); oval('#ffb703', 0, 0, 0.16, 0.28) }])
        continue
      }
      if (n < 0.4) oval(n < 0.2 ? '#ffffff09' : '#0000000b', X, Y, 1 + 3 * n, 0.6 + 2 * n)
      if (edge > 40 || (n > 0.965 && Math.hypot(X, Y) > 9)) things.push([{ X, Y }, () => tree(noise(x, y, 3))])
      else if (n > 0.8) oval(['#fff', '#ffe08a', '#ffb3d1'][Math.floor(n * 100) % 3], X, Y, 0.11)
      else if (n > 0.4) shape('#468a46', X - 0.18, Y, X - 0.2, Y - 0.3, X - 0.05, Y - 0.1, X, Y - 0.4, X + 0.07, Y - 0.1, X + 0.22, Y - 0.28, X + 0.18, Y)
    }
  }
  if (inside) return things
  oval('#7fae62', 0, 0, 7)
  oval('#d2bb8a', 0, 0, 5)
  oval('#c4aa76', 0, 0, 2)
  oval('#d2bb8a', 0, 0, 1.7)
  for (let i = 0; i < 44; i++) oval('#a9b0a4', 7 * Math.cos(i * turn / 44), 7 * Math.sin(i * turn / 44), 0.2, 0.14)
  for (let i = 0; i < 4; i++) box(`hsl(250 10% ${48 - i * 11}%)`, -0.9 + i * 0.1, -3.3 - i * 0.3, 1.8 - i * 0.2, 0.32)
  label('Dungeon', 0, -4.4, '#fff', 10)
  for (const [X, Y, roof] of [[-4.4, -2.8, '#c4553f'], [4.4, -2.8, '#4a7aa8'], [-4, 4.2, '#8a5a9e']]) things.push([{ X, Y }, () => house(roof)])
  return things
}

const lifetimes = { shot: 220, text: 1000, splash: 450, speech: 5000 }

function effect(e, f, game, stacked) {
  c.globalAlpha = Math.min(1, 2 * (1 - f))
  if (e.kind === 'text') label(e.text, e.at.X, e.at.Y - 2 - f - 0.45 * stacked, e.colour, 14)
  if (e.kind === 'speech') label(e.text.slice(0, 60), game.at(e.who).X, game.at(e.who).Y - 2.6, '#fffbe6', 14)
  if (e.kind === 'splash') {
    for (let i = 0; i < 10; i++) oval(slimeColours[e.size], e.at.X + Math.cos(i * 2.4) * f * (1 + e.size / 2), e.at.Y + Math.sin(i * 2.4) * f * (1 + e.size / 3), 0.25 * (1 - f))
  }
  if (e.kind === 'shot') {
    Object.assign(c, { strokeStyle: '#fff3b0', lineWidth: 0.22 * (1 - f), lineCap: 'round' })
    c.beginPath()
    c.moveTo(e.at.X + 0.54, e.at.Y - 0.9)
    c.lineTo(e.to.X, e.to.Y)
    c.stroke()
    oval('#fff3b0', e.to.X, e.to.Y, 0.15 + 0.4 * f)
  }
  c.globalAlpha = 1
}

export function draw(game, now) {
  const width = Math.round(innerWidth * devicePixelRatio), height = Math.round(innerHeight * devicePixelRatio)
  if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height })
  const { X, Y } = game.me ? game.at(game.me) : { X: 0, Y: 0 }
  Object.assign(camera, { X, Y, zoom: Math.max(innerWidth, innerHeight, 1) / 34 }) // the server shows 19 m in each direction
  const scale = camera.zoom * devicePixelRatio
  c.setTransform(scale, 0, 0, scale, width / 2 - X * scale, height / 2 - Y * scale)

  const things = ground(game.me && game.at(game.me).Inside, game.me?.Opponent, now)
  for (const o of game.drawn.Loot) things.push([o.Pos, () => loot(o, now)])
  for (const o of game.drawn.Slime) things.push([game.at(o), () => slime(o, now)])
  for (const o of game.drawn.Hero) things.push([game.at(o), () => hero(o, game, now)])
  for (const [at, paint] of things.sort(([a], [b]) => a.Y - b.Y)) {
    c.save()
    c.translate(at.X, at.Y)
    paint()
    c.restore()
  }

  const age = e => Math.max(0, performance.now() - e.since) / lifetimes[e.kind]
  game.effects = game.effects.filter(e => age(e) < 1)
  game.effects.forEach((e, i) =>
    effect(e, Math.min(age(e), 1), game, game.effects.slice(0, i).filter(o => o.kind === 'text' && e.since - o.since < 100).length))
}
