// The shop, the bag, and placing furniture.

import { isAtHome, me, profile, wares, world } from './game.js'
import { isHat, picture } from './items.js'
import { button, element, openPanel, panel, say, showRows } from './ui.js'

/** @typedef {typeof me.Hat} Item */

/** The item for which the player is choosing a tile. @type {Item | undefined} */
export let placing

export const stopPlacing = () => void (placing = undefined)

wares.subscribe(() => panel === 'shop' && say('The shop has changed its offers.'))

/** Returns the tile of a room at a point, if there is one. @param {import('./rules.js').Point} point */
export function tileAt({ X, Y }) {
  return X >= 0 && X < 10 && Y >= 0 && Y < 6 ? { X: Math.floor(X), Y: Math.floor(Y) } : undefined
}

/** Puts the chosen item down. A point beside the floor cancels. @param {import('./rules.js').Point} point */
export async function place(point) {
  const item = placing, Tile = tileAt(point)
  stopPlacing()
  if (!item || !Tile) return

  await me.Furnish({ Number: item.Number, Tile })
  say('')
}

/** @param {Item} item */
async function startPlacing(item) {
  if (!isAtHome()) await me.Visit(profile.id)

  placing = item
  openPanel('')
  say(`Choose a place for your ${item.Name.toLowerCase()}.`)
}

/** The order names the price that the clicked button has shown. @param {(typeof wares.rows)[number]} ware */
async function buy(ware) {
  try {
    await me.Buy({ Ware: ware.ID, Price: ware.Price })
  } catch (error) {
    await wares.refresh() // the new price may not have arrived yet
    throw error
  }
  say(`${ware.Name} is in your bag.`)
}

export function showShop() {
  if (panel || !isAtHome()) stopPlacing()

  showRows('#wares', wares.rows.map(ware => ({ ...ware, isTooDear: ware.Price > me.Coins })), ware => {
    const price = button(String(ware.Price), () => buy(ware), 'main coins')
    price.ariaLabel = `Buy ${ware.Name} for ${ware.Price} coins`
    price.disabled = ware.isTooDear
    return element('li', picture(ware), element('span', ware.Name), price)
  })

  showRows('#items', me.Bag.map(item => ({ ...item, isWorn: item.Number === me.Hat.Number })), item => {
    const wear = item.isWorn ? button('Take off', () => me.Wear(0)) : button('Wear', () => me.Wear(item.Number), 'main')
    const use = isHat(item) ? wear : button('Place', () => startPlacing(item), 'main')
    const sell = button(`Sell for ${item.Paid}`, () => me.Sell(item.Number))
    return element('li', picture(item), element('span', item.Name), use, sell)
  })

  const placed = isAtHome() ? world.all('Furniture').map(({ id, Item }) => ({ id, ...Item })) : []
  showRows('#placed', placed, item => {
    return element('li', picture(item), element('span', item.Name), button('Pick up', () => me.PickUp(item.id)))
  })
}
