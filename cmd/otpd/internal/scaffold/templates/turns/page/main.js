import { join, openAccount } from './session.js'

const $ = selector => document.querySelector(selector)
const show = text => ($('#status').textContent = text)

let me, chosen, from
let unfinished, news = '' // the table of the player's own game, and what has become of it
const isSeated = table => table.Seats.some(seat => seat.Player === me.id)

const world = await join({
  async enter(world) {
    await world.follow(await world.own('Player'))
    if (unfinished && !world.find(unfinished)) news = 'Your game ended while you were disconnected.'
  },
  say: show,
  hasProgress: world => me.Wins > 0 || world.all('Table').some(isSeated),
})
$('#account').onclick = openAccount

const table = () => world.find(chosen) ?? world.all('Table')[0]
world.on('Player', { enter: p => p.owned && (me = p, draw()), Name: draw, Wins: draw })
world.on('Table', { enter: draw, leave: draw, Seats: draw, Board: draw, Result: draw })
$('#play').onclick = async () => {
  chosen = unfinished = await me.Play({})
  news = ''
  draw()
}
$('select').onchange = e => (chosen = e.target.value, draw())

async function click(square) {
  const move = table().Legal.find(m => m === from + square || m === from + square + 'q')
  from = move ? undefined : square
  draw()
  if (move) await me.Push(move)
}

function draw() {
  const t = table()
  if (world.find(unfinished)?.Result) unfinished = undefined
  show(me ? `You are ${me.Name}, with ${me.Wins} ${me.Wins === 1 ? 'win' : 'wins'}.` : '')
  $('select').replaceChildren(...world.all('Table').map(o => new Option(o.Seats.map(s => s.Name || '…').join(' – '), o.id, false, o === t)))
  const squares = [...t?.Board.split(' ')[0].replace(/\d|\//g, n => ' '.repeat(+n || 0)) ?? []].map((piece, i) => {
    const id = 'abcdefgh'[i % 8] + (8 - (i >> 3)), marked = id === from || t.Legal.some(m => m.startsWith(from + id))
    const style = `background: ${marked ? '#cdd26a' : (i + (i >> 3)) % 2 ? '#b58863' : '#f0d9b5'}`
    return Object.assign(document.createElement('button'), { id, style, textContent: ' ♔♕♖♗♘♙♚♛♜♝♞♟'[' KQRBNPkqrbnp'.indexOf(piece)], onclick: () => click(id) })
  })
  $('#board').replaceChildren(...(t?.Seats[1].Player === me?.id ? squares.reverse() : squares))
}

// The server sends the clocks only with each move. world.now() is the server's time.
setInterval(() => {
  const t = table(), used = side => (t.Legal.length && t.Moves.length % 2 === side ? world.now() - t.Since : 0)
  const clock = (s, side) => `${s.Name || 'Waiting for a player'} ${new Date(Math.max(0, s.Left - used(side))).toISOString().slice(14, 19)}`
  $('#clocks').textContent = t ? t.Result || t.Seats.map(clock).join('\n') : news
}, 100)
