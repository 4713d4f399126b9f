// The ways into an account: its external logins, and codes for a forgotten password.
import * as api from '../api.js'
import { date } from '../format.js'
import { askGuarded } from '../guarded.js'
import { h, html } from '../lib/preact.js'
import { Ask, Modal, actions, button, dialog, facts, note, section } from '../parts.js'
import { buttons } from './frame.js'

/** @import { Content } from '../lib/preact.js' */
/** @import { Account, ExternalLogin, ResetCode } from '../shapes.js' */

/** @type {(account: Account) => Content} */
export function loginsSection(account) {
  // Whoever lets somebody into an account hands out its roles.
  const role = account.roles.length ? 'developer' : 'support'

  return section('Logins',
    account.logins?.map(login => html`<div class="row">
      <span class="text grow">
        <bdi>${login.issuer}</bdi> <bdi>${login.subject}</bdi>
        ${login.linked && html`<div class="dim">since ${date(login.linked)}</div>`}
      </span>
      ${button(role, 'Unlink', () => askUnlink(account, login), 'small danger')}
    </div>`),
    buttons(
      button(role, 'Link a login', () => askLink(account)),
      account.password && button(role, 'Reset code', () => askReset(account)),
    ),
  )
}

const caution = html`<p class="dim">This gives access to the account. Make sure that you are talking to its owner.</p>`

/** @type {(name: string, label: string, required: boolean) => Content} */
const input = (name, label, required) => html`<label class="stack">
  <span>${label}</span><input name=${name} autocomplete="off" spellcheck=${false} required=${required} />
</label>`

/** @param {Account} account */
function askLink(account) {
  dialog.set(h(Ask, {
    heading: `Link a login to ${account.name}`,
    content: [
      caution,
      input('issuer', 'Issuer, such as steam', true),
      input('subject', 'Subject, such as a 64-bit SteamID', true),
    ],
    verb: 'Link',
    async action(value) {
      await api.linkLogin(account.id, { issuer: value('issuer'), subject: value('subject') })
      return 'Linked the login.'
    },
  }))
}

/** @type {(account: Account, login: ExternalLogin) => void} */
function askUnlink(account, login) {
  /** @param {Account} a */
  const has = a => !!a.logins?.some(l => l.issuer === login.issuer && l.subject === login.subject)

  askGuarded({
    seen: account,
    load: () => api.account(account.id),
    identity: a => [a.logins, a.password],
    possible: has,
    heading: `Unlink a login from ${account.name}`,
    show: a => [
      html`<p class="text"><bdi>${login.issuer}</bdi> <bdi>${login.subject}</bdi></p>`,
      !has(a) && note('', 'The account no longer has this login.'),
      has(a) && !a.password && a.logins?.length === 1 && note('warn', 'It has no other login, and no password.'),
    ],
    content: html`<p class="dim">This ends the account's sessions.</p>`,
    verb: 'Unlink',
    danger: true,
    async action(_, seen) {
      await api.unlinkLogin(account.id, login, seen.logins?.length ?? 0)
      return 'Unlinked the login.'
    },
  })
}

/** @param {Account} account */
function askReset(account) {
  dialog.set(h(Ask, {
    heading: `Make a reset code for ${account.name}`,
    content: [caution, input('for', 'Valid for, such as 30m or 2d (optional)', false)],
    verb: 'Make a code',
    async action(value) {
      showCode(await api.resetCode(account.id, { for: value('for').trim() }))
      return 'Made a reset code.'
    },
  }))
}

/** @param {ResetCode} reset */
function showCode(reset) {
  dialog.set(h(Modal, {
    label: 'Reset code',
    content: html`<div class="stack">
      <h2>Reset code</h2>
      ${facts([
        ['Name', html`<bdi>${reset.name}</bdi>`],
        ['Code', html`<code>${reset.code}</code>`],
        ['Expires', date(reset.expires)],
      ])}
      <p class="dim">Send the name and the code to the player. The code works once, and is not shown again.</p>
      ${actions(undefined, html`<button type="button" onClick=${() => dialog.set(null)}>Close</button>`)}
    </div>`,
  }))
}
