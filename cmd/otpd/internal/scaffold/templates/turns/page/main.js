import { join, openAccount } from './session.js'

const $ = selector => document.querySelector(selector)
const show = text => ($('#status').textContent = text)

let me, chosen, from
// The table of the player's own game, and what has become of it. The history's state survives a reload.
let unfinished = history.state?.unfinished, news = ''
const isSeated = table => table.Seats.some(seat => seat.Player === me?.id)
const ownTable = () => world.all('Table').find(table => !table.Result && isSeated(table))

const world = await join({
  async enter(world) {
    const player = await world.own('Player')
    await world.follow(player)
    const isGone = unfinished?.player === player.id && !world.find(unfinished.table)
    if (isGone) news = 'Your game ended while you were disconnected.'
  },
  say: show,
  hasProgress: world => me.Wins > 0 || world.all('Table').some(isSeated),
})
$('#account').onclick = openAccount

const table = () => world.find(chosen) ?? ownTable() ?? world.all('Table')[0]
world.on('Player', { enter: p => p.owned && (me = p, draw()), Name: draw, Wins: draw })
world.on('Table', { enter: draw, leave: draw, Seats: draw, Board: draw, Result: draw })
$('#play').onclick = async () => {
  chosen = await me.Play({})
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

function rememberGame() {
  const own = ownTable()
  if (own && own.id !== unfinished?.table) {
    chosen = own.id
    unfinished = { player: me.id, table: own.id }
  } else if (world.find(unfinished?.table)?.Result) {
    unfinished = undefined
  } else {
    return
  }
  history.replaceState({ ...history.state, unfinished }, '')
}

function whoseTurn(table) {
  if (!table.Legal.length || !isSeated(table)) return ''
  return table.Seats[table.Moves.length % 2].Player === me.id ? 'It is your turn.' : 'It is not your turn.'
}

function draw() {
  const t = table()
  rememberGame()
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
  const lines = !t ? [] : t.Result ? [t.Result] : [...t.Seats.map(clock), whoseTurn(t)]
  $('#clocks').textContent = [news, ...lines].filter(Boolean).join('\n')
}, 100)
