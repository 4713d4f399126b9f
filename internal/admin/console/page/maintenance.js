// Maintenance: the button that starts it, and the banner that every view has while it lasts.
import * as api from './api.js'
import { date } from './format.js'
import { askGuarded } from './guarded.js'
import { html } from './lib/preact.js'
import { late, showTerms, textInput } from './moderate.js'
import { button, note } from './parts.js'
import { usePoll } from './poll.js'

/** @type {(m: import('./shapes.js').Maintenance) => api.Terms} */
const termsOf = ({ on, reason = '', until }) => on ? { reason, until } : null

const guard = {
  load: async () => termsOf(await api.maintenance()),
  show: (/** @type {api.Terms} */ terms) => showTerms('Maintenance', terms),
}

export const maintenanceButton = () => button('developer', 'Maintenance', () => askGuarded({
  ...guard,
  heading: 'Take the world down for maintenance',
  content: [
    html`<p class="dim">This disconnects all players, and keeps them out until you end it.
      Accounts with the role admin, moderator or staff can play.</p>`,
    textInput('Reason, which players are told', true),
    html`<label class="stack"><span>How long players are told that it takes</span>
      <input name="for" autocomplete="off" required placeholder="1h30m" pattern="([0-9.]+[dhms])+" /></label>`,
  ],
  verb: 'Disconnect all players',
  danger: true,
  async action(value, seen) {
    const { silent } = await api.startMaintenance({ reason: value('text'), until: value('for') }, seen)
    return `Only staff can play now.${late(silent)}`
  },
}), 'danger')

/** @param {api.Terms} seen */
const endButton = seen => button('developer', 'End maintenance', () => askGuarded({
  ...guard,
  seen,
  possible: terms => !!terms,
  heading: 'End the maintenance',
  content: null,
  verb: 'Let players in',
  action: async (_, terms) => `Everybody can play again.${late((await api.endMaintenance(terms)).silent)}`,
}), 'small')

export function MaintenanceBanner() {
  const { data } = usePoll([], api.maintenance, 5000)
  if (!data?.until) return null

  const end = date(data.until)
  return note('warn', html`Down for maintenance, announced until ${end}: <bdi>${data.reason}</bdi> ${endButton(termsOf(data))}`)
}
