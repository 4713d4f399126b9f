// The session, and the player's own objects.

import { openTable } from './otpd.js'
import { join } from './session.js'
import { say } from './ui.js'

const startingCoins = 100 // as in main.go

/** The player's avatar. Each session has a new one. @type {import('../gen/game').OwnAvatar} */
export let me
/** @type {import('../gen/game').OwnProfile} */
export let profile

export const world = await join({
  async enter(world) {
    await world.Gate.Enter({})
    await world.follow(await world.own('Avatar'))
    await openTable(world, 'WareTable')
  },
  say,
  hasProgress,
})

function hasProgress() {
  const hasBought = me.Coins !== startingCoins
  const hasEarned = me.CheckIns > 0 || me.LastCatch.getTime() > 0
  return hasBought || hasEarned || profile.Friends.length > 0 || Boolean(profile.Clan)
}

// A reloaded page resumes its session without enter, so the objects are picked up here.
world.on('Avatar', { enter: avatar => void (avatar.owned && (me = avatar)) })
world.on('Profile', { enter: entered => void (entered.owned && (profile = entered)) })

export const wares = await openTable(world, 'WareTable')

export const isAtHome = () => me.Host.ID === profile.id

/** @param {string} id of a profile */
export const isBlocked = id => profile.Blocked.includes(id)

export const isParty = () => world.all('Town').some(town => town.Party)
