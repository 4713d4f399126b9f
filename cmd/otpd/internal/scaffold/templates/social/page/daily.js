// The daily reward and the fishing contest.

import { isParty, me, world } from './game.js'
import { $, element, onClick, panel, say, showNews, showRows, showText } from './ui.js'

// As in rewards.go.
const dailyCoins = 10, winners = 3, prize = 50, castEvery = 5000

let nextLook = 0 // when the leaderboard is read again

onClick($('#check-in'), () => me.CheckIn(Intl.DateTimeFormat().resolvedOptions().timeZone))

onClick($('#fish'), async () => {
  await me.Fish({})
  say(isParty() ? 'You have caught two fish!' : 'You have caught a fish!')
  nextLook = Date.now() + 1000
})

/** @param {string} selector @param {boolean} enabled @param {string} label */
function showButton(selector, enabled, label) {
  $(selector).toggleAttribute('disabled', !enabled)
  showText(selector, label)
}

export function showDaily() {
  const now = world.now()
  const isDue = now >= me.Day.Ends.getTime()
  showNews('daily', isDue ? '!' : '')
  if (panel !== 'daily') return

  const streak = now < me.Day.StreakEnds.getTime() ? me.Day.Streak : 0
  const next = Math.min(streak + 1, 7)
  const days = [1, 2, 3, 4, 5, 6, 7].map(day => {
    if (isDue && day === next) return 'li.next'
    return day <= streak ? 'li.done' : 'li'
  })
  showRows('#streak', days, (tag, i) => {
    return element(tag, element('small', `Day ${i + 1}`), element('span.coins', String(dailyCoins * (i + 1))))
  })
  showButton('#check-in', isDue, isDue ? `Collect ${dailyCoins * next} coins` : 'Come back tomorrow')

  const bites = now >= me.LastCatch.getTime() + castEvery
  showButton('#fish', bites, bites ? 'Catch a fish' : 'Waiting for a bite…')
  showText('#contest', [
    `On Monday, the best ${winners} of the week get ${prize} coins each.`,
    isParty() ? 'The weekend party is on, so each catch counts twice!' : '',
    me.Trophies.length ? `Your wins: ${me.Trophies.length}.` : '',
  ].join(' '))

  if (Date.now() > nextLook) {
    nextLook = Date.now() + 5000
    me.Anglers({}).then(anglers => showRows('#anglers', anglers, ({ Name, Fish }, i) => {
      return element('li', element('b', `${i + 1}.`), element('span', Name), `${Fish} fish`)
    }), console.warn)
  }
}
