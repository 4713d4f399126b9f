import { showChat } from './chat.js'
import { showClan } from './clan.js'
import { showDaily } from './daily.js'
import { openPerson, showFriends } from './friends.js'
import { isAtHome, me, profile } from './game.js'
import { icon } from './items.js'
import { drawScene, pointAt, thingAt } from './scene.js'
import { isPlaying, openAccount } from './session.js'
import { place, placing, showShop, stopPlacing } from './shop.js'
import { $, onClick, openPanel, panel, say, showText } from './ui.js'
import { walk, walkTo } from './walk.js'

/** By the ids in districts.go. @type {Record<string, string>} */
const districts = { '#10': 'Maple Square', '#11': 'Willow Square', '#12': 'Cherry Square' }

const goHome = () => me.Visit(profile.id)
const goOut = () => me.GoOut({})

$('#account').onclick = openAccount
$('#close').onclick = () => openPanel('')
onClick($('#travel'), () => (me.Body.Indoors ? goOut() : goHome()))

for (const button of document.querySelectorAll('button')) {
  const { opens, icon: name } = button.dataset
  if (name) button.prepend(icon(name))
  if (opens) button.onclick = () => openPanel(panel === opens ? '' : opens)
}

addEventListener('keydown', event => {
  if (event.key === 'Escape') {
    stopPlacing()
    openPanel('')
    if (event.target instanceof HTMLElement) event.target.blur()
  } else if (event.key === 'Enter' && event.target === document.body) {
    event.preventDefault()
    $('#say input').focus()
  }
})

$('#scene').onclick = event => {
  const point = pointAt(event)
  if (placing) return place(point)

  const thing = thingAt(point)
  if (typeof thing === 'object') return openPerson({ ID: thing.Profile, Name: thing.Name })
  if (thing === 'home') return goHome()
  if (thing === 'out') return goOut()
  return thing ? openPanel(thing) : walkTo(point)
}

function placeName() {
  if (!me.Body.Indoors) return districts[me.parent] ?? 'In town'
  return isAtHome() ? 'Your house' : `House of ${me.Host.Name}`
}

say('Welcome! Click or tap to walk, or to meet another player.')

requestAnimationFrame(function frame() {
  requestAnimationFrame(frame)
  if (!isPlaying() || !me.here) return

  drawScene(walk())
  showText('#place', placeName())
  showText('#coins', String(me.Coins))
  showText('#travel span', me.Body.Indoors ? 'Go out' : 'Home')
  for (const show of [showFriends, showChat, showClan, showShop, showDaily]) show()
})
