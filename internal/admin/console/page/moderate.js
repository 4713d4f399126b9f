// What moderators do to players.
import * as api from './api.js'
import { counted, date, inOrder } from './format.js'
import { askGuarded } from './guarded.js'
import { h, html } from './lib/preact.js'
import { Ask, button, dialog, facts } from './parts.js'

/** @import { Terms } from './api.js' */
/** @import { Guard } from './guarded.js' */
/** @import { Content } from './lib/preact.js' */
/** @import { NewBan, Reached, Silent } from './shapes.js' */

/** @type {(label: string, required: boolean, text?: string) => Content} */
export const textInput = (label, required, text = '') => html`<label class="stack"><span>${label}</span>
  <input name="text" autocomplete="off" autofocus required=${required} defaultValue=${text} /></label>`

/** @param {Reached} r */
const reached = r => counted(r.sessions, 'session') + (r.silent?.length ? `; no answer from ${r.silent.map(s => s.name).join(', ')}.` : '.')

/** @type {(props: Parameters<typeof Ask>[0]) => () => void} */
export const ask = props => () => dialog.set(h(Ask, props))

/** @type {(player: string, name: string) => Content} The empty player is everybody. */
export const sayButton = (player, name) => button('moderator', player ? 'Say' : 'Say to all', ask({
  heading: `Send a notice to ${name}`,
  content: textInput('Text', true),
  verb: 'Send',
  action: async value => `Sent to ${reached(await api.say({ player, text: value('text') }))}`,
}))

/** @type {(player: string, name: string) => Content} */
export const kickButton = (player, name) => button('moderator', 'Kick', ask({
  heading: `Kick ${name}`,
  content: [html`<p class="dim">The player can log in again.</p>`, textInput('What the player is told (optional)', false)],
  verb: 'Kick',
  danger: true,
  action: async value => `Kicked ${reached(await api.kick({ player, text: value('text') }))}`,
}), 'danger')

const banTimes = { '1h': '1 hour', '24h': '1 day', '7d': '7 days', '30d': '30 days', forever: 'Forever' }

/** @param {string} chosen */
const timeInput = chosen => html`<label class="stack"><span>For, from now on</span><select name="for">
  ${Object.entries(banTimes).map(([value, text]) => html`
    <option value=${value} defaultSelected=${value === chosen}>${text}</option>`)}
</select></label>`

/** @param {string} sanction */
const shortenInput = sanction => html`<label class="row">
  <input type="checkbox" name="shorten" />Shorten a longer ${sanction}, if there is one</label>`

/** Returns a sentence for each part of the cluster that has not confirmed a change. @param {Silent[]} silent */
export const late = silent => silent.map(s => ` No answer from ${s.name}: ${s.reason}.`).join('')

/** Returns only the terms of a ban, a mute or a row of a list. @type {(of: Terms | undefined) => Terms} */
export const termsOf = of => of ? { reason: of.reason, until: of.until } : null

/** @type {(what: string, terms: Terms) => Content} */
export const showTerms = (what, terms) => terms
  ? facts([
    [what, terms.until ? `until ${date(terms.until)}` : html`<strong class="bad">forever</strong>`],
    ['Reason', html`<bdi>${inOrder(terms.reason)}</bdi>`],
  ])
  : facts([[what, 'none in force']])

/**
 * What bans and mutes differ in.
 * @typedef {object} Kind
 * @property {string} noun
 * @property {string} verb
 * @property {string} effect
 * @property {boolean} danger
 * @property {(id: string) => Promise<Terms | undefined>} load
 * @property {(id: string, body: NewBan, shorten: boolean, seen: Terms) => Promise<object>} impose
 * @property {(id: string, seen: Terms) => Promise<object>} lift
 * @property {(name: string) => string} imposed
 * @property {(name: string) => string} lifted
 */

/** @type {Kind} */
export const bans = {
  noun: 'ban',
  verb: 'Ban',
  effect: 'This ends the account\'s sessions, and refuses its logins until the ban ends.',
  danger: true,
  load: async id => (await api.account(id)).ban,
  impose: api.ban,
  lift: api.unban,
  imposed: name => `Banned ${name}.`,
  lifted: name => `${name} can log in again.`,
}

/** @type {Kind} */
export const mutes = {
  noun: 'mute',
  verb: 'Mute',
  effect: 'The player can go on playing, but cannot chat until the mute ends.',
  danger: false,
  load: async id => (await api.muted(id)).mute,
  impose: api.mute,
  lift: api.unmute,
  imposed: name => `Muted ${name}.`,
  lifted: name => `${name} can chat again.`,
}

/** @param {{silent?: Silent[]}} answer */
const lateIn = answer => late(answer.silent ?? [])

/** @type {(kind: Kind, id: string, seen: Terms | undefined) => Omit<Guard<Terms>, 'action'>} */
const guard = (kind, id, seen) => ({
  seen, load: async () => termsOf(await kind.load(id)), show: terms => showTerms(kind.verb, terms),
})

/**
 * The button that bans or mutes a player, or changes the ban or mute in force.
 * @param {Kind} kind
 * @param {string} id
 * @param {string} name
 * @param {Terms} [seen] missing if the page does not show it
 * @param {string} [label]
 */
export function imposeButton(kind, id, name, seen, label = seen ? `Change the ${kind.noun}` : kind.verb) {
  return button('moderator', label, () => askGuarded({
    ...guard(kind, id, seen),
    heading: seen ? `Change the ${kind.noun} of ${name}` : `${kind.verb} ${name}`,
    content: [
      html`<p class="dim">${kind.effect}</p>`,
      textInput('Reason, which the player is told', true, seen?.reason),
      timeInput(seen && !seen.until ? 'forever' : '1h'),
      shortenInput(kind.noun),
    ],
    verb: seen ? `Change the ${kind.noun}` : kind.verb,
    danger: kind.danger,
    async action(value, terms) {
      const asked = { reason: value('text').trim(), for: value('for') }
      return kind.imposed(name) + lateIn(await kind.impose(id, asked, !!value('shorten'), terms))
    },
  }), kind.danger && !seen ? 'danger' : '')
}

/** @type {(kind: Kind, id: string, name: string, seen: Terms) => Content} */
export const liftButton = (kind, id, name, seen) => button('moderator', `Lift the ${kind.noun}`, () => askGuarded({
  ...guard(kind, id, seen),
  heading: `Lift the ${kind.noun} of ${name}`,
  content: null,
  verb: `Lift the ${kind.noun}`,
  possible: terms => !!terms,
  action: async (_, terms) => kind.lifted(name) + lateIn(await kind.lift(id, terms)),
}))
