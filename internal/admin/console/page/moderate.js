// What moderators do to players.
import * as api from './api.js'
import { counted } from './format.js'
import { h, html } from './lib/preact.js'
import { Ask, button, dialog } from './parts.js'

/** @import { Content } from './lib/preact.js' */
/** @import { Reached, Silent } from './shapes.js' */

/** @type {(label: string, required: boolean) => Content} */
export const textInput = (label, required) => html`<label class="stack"><span>${label}</span><input name="text" autocomplete="off" required=${required} /></label>`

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

const timeInput = () => html`<label class="stack"><span>For</span><select name="for">
  ${Object.entries(banTimes).map(([value, text]) => html`<option value=${value}>${text}</option>`)}
</select></label>`

/** @param {string} sanction */
const shortenInput = sanction => html`<label class="row">
  <input type="checkbox" name="shorten" />Shorten a longer ${sanction}, if there is one</label>`

/** Returns a sentence for each part of the cluster that has not confirmed a change. @param {Silent[]} silent */
export const late = silent => silent.map(s => ` No answer from ${s.name}: ${s.reason}.`).join('')

/** @type {(player: string, name: string) => Content} */
export const muteButton = (player, name) => button('moderator', 'Mute', ask({
  heading: `Mute ${name}`,
  content: [
    html`<p class="dim">The player can go on playing, but cannot chat until the mute ends.</p>`,
    textInput('Reason, which the player is told', true),
    timeInput(),
    shortenInput('mute'),
  ],
  verb: 'Mute',
  async action(value) {
    const { silent } = await api.mute(player, { reason: value('text'), for: value('for') }, !!value('shorten'))
    return `Muted ${name}.${late(silent)}`
  },
}))

/** @type {(player: string, name: string) => Content} */
export const unmuteButton = (player, name) => button('moderator', 'Lift the mute', ask({
  heading: `Lift the mute of ${name}`,
  content: null,
  verb: 'Lift the mute',
  action: async () => `${name} can chat again.${late((await api.unmute(player)).silent)}`,
}))

/** @type {(account: string, name: string) => Content} */
export const banButton = (account, name) => button('moderator', 'Ban', ask({
  heading: `Ban ${name}`,
  content: [
    html`<p class="dim">This ends the account's sessions, and refuses its logins until the ban ends.</p>`,
    textInput('Reason, which the player is told', true),
    timeInput(),
    shortenInput('ban'),
  ],
  verb: 'Ban',
  danger: true,
  async action(value) {
    await api.ban(account, { reason: value('text'), for: value('for') }, !!value('shorten'))
    return `Banned ${name}.`
  },
}), 'danger')

/** @type {(account: string, name: string) => Content} */
export const unbanButton = (account, name) => button('moderator', 'Lift the ban', ask({
  heading: `Lift the ban of ${name}`,
  content: null,
  verb: 'Lift the ban',
  async action() {
    await api.unban(account)
    return `${name} can log in again.`
  },
}))
