// A reload or a lost connection takes a player out of the queue, and a new session out of the party. The server has
// forgotten both by then, so the page remembers them, and tells the player.

/** @typedef {import('../gen/game').OwnPlayer} Me */
/** @typedef {{ id: string, party: string, hasCompany: boolean, isReady: boolean, lastPlayed: string }} Situation */

/** The history's state survives a reload, also in a frame that may store nothing. @type {Situation | undefined} */
let last = history.state?.lobby
let news = ''

/** Forgets the news, and takes the next change for the player's own doing. */
export function clearNews() {
  last = undefined
  news = ''
}

/**
 * Returns what has happened to the player without their doing.
 * @param {Me} me
 * @param {boolean} hasCompany
 */
export function newsFor(me, hasCompany) {
  const now = { id: me.id, party: me.Party, hasCompany, isReady: me.Ready, lastPlayed: me.LastPlayed }

  if (last?.id === now.id) {
    if (last.hasCompany && last.party !== now.party) news = 'You were disconnected, and are no longer in your party.'
    else if (last.lastPlayed !== now.lastPlayed) news = ''
    else if (last.isReady && !now.isReady) news = 'Your search was interrupted. Press Play to search again.'
  }

  if (JSON.stringify(now) !== JSON.stringify(last)) history.replaceState({ ...history.state, lobby: now }, '')
  last = now
  return me.Cancelled ? `Your match was cancelled, and is not rated. ${news}` : news
}
