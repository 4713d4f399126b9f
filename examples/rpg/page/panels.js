// Everything around the canvas. What players write only ever becomes text nodes.

import { colours, heroColour } from './draw.js'
import { distance, level } from './play.js'

export const $ = selector => document.querySelector(selector)

export function el(tag, properties, ...children) {
  const e = Object.assign(document.createElement(tag), properties)
  e.append(...children.filter(c => c))
  return e
}

let hide
export function notice(text, ms = 3500) {
  $('#notice').textContent = text
  clearTimeout(hide)
  if (ms < Infinity) hide = setTimeout(notice, ms, '', Infinity)
}

/** Runs a request, and shows why it failed. */
export async function attempt(request) {
  try {
    await request()
  } catch (error) {
    notice(error.forPlayer ?? error.message)
  }
}

export function submit(selector, request) {
  $(selector).onsubmit = e => {
    e.preventDefault()
    attempt(async () => { await request(e.target.elements); e.target.reset() })
  }
}

const button = (label, request) => el('button', { onclick: () => attempt(request) }, label)
const row = (icon, text, ...rest) => el('div', { className: 'row' }, icon, el('span', {}, text), ...rest)
const icon = (kind, colour = colours[kind]) => el('i', { className: `icon ${kind}`, style: colour ? `--colour: ${colour}` : '' })
const bar = (full, colour) => el('div', { className: 'bar', style: `--full: ${100 * full}%; --colour: ${colour}` })
const small = text => el('small', {}, text)
const section = (title, rows, empty) => [el('h3', {}, title), ...(rows.length ? rows : [empty])]

/** Replaces the content if it differs, so that a button is not replaced between press and release. */
function show(selector, children) {
  const next = el('div', {}, ...children)
  if (next.innerHTML !== $(selector).innerHTML) $(selector).replaceChildren(...next.childNodes)
}

export function panels(world, game, secondPlayer) {
  function log(kind, ...parts) {
    $('#log').append(el('div', { className: kind }, ...parts))
    if ($('#log').children.length > 100) $('#log').firstChild.remove()
    $('#log').scrollTop = 1e6
  }
  const line = ({ Kind = '', Name, Text }) => log(Kind, el('b', {}, Kind ? `[${Kind}] ${Name}: ` : `${Name}: `), Text)
  const another = () => el('a', { href: secondPlayer, target: '_blank' }, 'Open a second player')
  const asking = request => async () => { notice('Waiting for an answer…', 20_000); await request(); notice('Accepted.') }
  log('', 'Walk with WASD. Shoot with the mouse or Space. The village heals you. ', another(), '.')

  function frame(h) {
    const l = level(h.XP), from = 20 * (l - 1) ** 2
    return el('div', { className: 'card' }, row(icon('hero', heroColour(h.Name)), el('b', {}, h.Name), small(`level ${l}`)),
      bar(h.HP / 100, '#ef6f6c'), h.owned && bar((h.XP - from) / (20 * l * l - from), '#8fa8ff'))
  }

  function render() {
    const me = game.me
    $('#title').hidden = !!me
    $('#hud').hidden = !me
    if (!me) return
    const near = game.here('Hero').filter(h => h !== me && distance(h.Body, me.Body) < 15).sort((a, b) => a.Name.localeCompare(b.Name))
    const items = Object.keys(me.Bag).sort()
    const sell = (Item, h) => button(`Sell to ${h.Name}`, asking(() => game.me.Sell({ To: h.id, Item, Price: Number($('#price input').value) })))
    const buyer = near.toSorted((a, b) => distance(a.Body, me.Body) - distance(b.Body, me.Body))[0]
    show('#frames', [me, ...me.Party.map(id => world.find(id))].filter(h => h).map(frame))
    $('#price').hidden = !buyer || !items.length
    show('#items', [row(icon('gold'), `${me.Gold} gold`), ...items.map(item => row(icon(item), `${item} × ${me.Bag[item]}`, buyer && sell(item, buyer)))])
    show('#post select', [el('option', { value: '' }, 'No item'), ...items.map(item => el('option', {}, item))])
    show('#people', [
      ...section('Nearby', near.map(h => row(icon('hero', heroColour(h.Name)), h.Name,
        !me.Party.includes(h.id) && button('Invite', asking(() => game.me.Invite(h.id))),
        !me.Friends.includes(h.id) && button('Befriend', asking(() => game.me.Befriend(h.id))))), another()),
      ...section('Friends', me.Friends.map((id, i) => {
        const friend = world.find(id)
        return row(icon('hero', friend && '#8ef0a5'), me.FriendNames[i], small(!friend ? 'offline' : friend.Body.Inside ? 'underground' : 'online'),
          button('Remove', () => game.me.Unfriend(id)))
      }), small('None yet.')),
    ])
    show('#actions', [
      me.Bag.potion && button('Drink potion (Q)', () => game.me.Drink({})),
      !me.Opponent && button(me.Sneaking ? 'Show yourself' : 'Sneak', () => game.me.Sneak(!game.me.Sneaking)),
      me.Party.length && button('Leave party', () => game.me.LeaveParty({})),
      !me.Body.Inside && button(me.Queued ? 'Waiting for a duel… cancel' : 'Duel', () => game.me.Queue(!game.me.Queued)),
      !me.Body.Inside && distance(me.Body, { X: 0, Y: 0 }) < 7 ? button('Dungeon', () => game.me.Descend({}))
        : button(me.Opponent ? 'Give up' : 'Go home', () => game.me.GoHome({})),
    ])
  }
  setInterval(render, 100)

  const load = {
    async mail() {
      const letters = await game.me.Inbox({})
      $('#letters').replaceChildren(...section('Inbox', Object.entries(letters).map(([id, { Name, Text, Goods }]) => row(null, `${Name}: ${Text}`,
        small([Goods.Gold && `${Goods.Gold} gold`, Goods.Count && Goods.Item].filter(g => g).join(', ')),
        button('Take', () => game.me.Collect(id).then(load.mail)))), small('No letters.')))
    },
    async ranks() {
      const { Best, Rank, Of } = await game.me.Ranking({})
      show('#ranks', [
        ...Best.map((h, i) => Object.assign(row(small(`${i + 1}.`), h.Name, `${h.XP} xp`), { className: h.ID === game.me.id ? 'row mine' : 'row' })),
        small(`You are number ${Rank} of ${Of}. Duels won: ${game.me.Wins}.`),
      ])
    },
  }
  function open(name) {
    for (const tab of $('nav').children) {
      $(`#${tab.name}`).hidden = tab.name !== name
      tab.classList.toggle('open', tab.name === name)
    }
    $(`nav [name=${name}]`).classList.remove('news')
    if (load[name]) attempt(load[name])
  }
  for (const tab of $('nav').children) tab.onclick = () => open(tab.name)
  open('bag')

  submit('#post', async ({ to, text, gold, attached }) => {
    await game.me.Post({ Name: to.value, Text: text.value, Goods: { Gold: Number(gold.value), Item: attached.value, Count: attached.value ? 1 : 0 } })
    notice('Sent.')
  })

  function said(h, Text) {
    line({ Name: h.Name, Text })
    h.parent === game.me.parent && game.effects.push({ kind: 'speech', who: h, text: Text, since: performance.now() })
  }
  submit('#say', async form => {
    const text = form.line.value.trim(), [command, ...words] = text.split(/\s+/)
    form.line.blur()
    if (command === '/guild') await game.me.JoinGuild(words.join(' '))
    else if (command === '/g' && !game.me.Guild) notice('Join or found a guild first: /guild Owls')
    else if (command === '/g') await game.me.TellGuild(words.join(' '))
    else if (command === '/w') {
      const [To = '', ...rest] = words
      await game.me.Whisper({ Kind: '', Name: To, Text: rest.join(' ') })
      line({ Kind: 'whisper', Name: `to ${To}`, Text: rest.join(' ') })
    } else if (text) {
      await game.me.Say(text)
      said(game.me, text)
    }
  })
  addEventListener('keydown', e => {
    if (e.code === 'Escape') e.target.blur()
    if (!game.me || e.target.matches('input, select') || e.repeat) return
    if (e.code === 'KeyQ') attempt(() => game.me.Drink({}))
    if (e.code === 'Enter' && !e.target.matches(':focus-visible')) {
      e.preventDefault()
      $('#say input').focus()
    }
  })

  world.on('Realm', {
    Hear(_, l) {
      line(l)
      if (l.Kind === 'mail') $('#mail').hidden ? $('nav [name=mail]').classList.add('news') : attempt(load.mail)
    },
  })
  world.on('Hero', {
    Say: said,
    Hear: (_, l) => line(l),
    Opponent: (_, id) => id && notice('Fight!'),
    Wins: h => log('mail', `${h.Name} has won a duel.`),
    // The server waits for this answer.
    Ask: (_, question) => new Promise(resolve => {
      const answer = yes => { card.remove(); resolve(yes) }
      const card = el('div', { className: 'card' }, row(null, question, button('Accept', () => answer(true)), button('Decline', () => answer(false))))
      $('#questions').append(card)
      setTimeout(answer, 18_000, false)
    }),
  })
}
