// The account dialog: it shows who is playing, and signs up, in and out. It knows none of the game's classes.

import { ServerError } from './otpd.js'
import { cover, reload } from './curtain.js'
import { accountName, forgetToken, isGuest, signIn, signOut, signUp } from './login.js'

/** @typedef {import('./login.js').World} World */
/** @typedef {'sign-in' | 'sign-up' | 'question' | 'signed-in'} View */

// An element with data-views is shown only in those views.
const dialog = Object.assign(document.createElement('dialog'), { id: 'account-dialog', className: 'panel' })
dialog.ariaLabel = 'Account'
dialog.innerHTML = `
  <form novalidate>
    <h2></h2>
    <p data-views="sign-in">Sign in if you have an account.</p>
    <p data-views="sign-up">Choose a name and a password. You keep your progress, and can play on other devices.</p>
    <p data-views="question">If you go on, this guest's progress is lost for good.</p>
    <input data-views="sign-in sign-up" name="user" placeholder="Name" aria-label="Name" autocomplete="username"
      autocapitalize="none" spellcheck="false">
    <input data-views="sign-in sign-up" name="password" type="password" placeholder="Password" aria-label="Password">
    <input data-views="sign-up" name="repeated" type="password" placeholder="Password again"
      aria-label="Password again" autocomplete="new-password">
    <p role="alert"></p>
    <div>
      <button data-views="sign-in sign-up" name="go" class="main"></button>
      <button data-views="sign-in" name="up" type="button">Sign up</button>
      <button data-views="question" name="keep" type="button" class="main">Keep the guest</button>
      <button data-views="question" name="abandon" type="button">Leave the guest behind</button>
      <button data-views="signed-in" name="out" type="button">Sign out</button>
      <button data-views="sign-up" name="back" type="button">Back</button>
      <button data-views="sign-in sign-up signed-in" name="close" type="button">Close</button>
    </div>
  </form>`
document.body.append(dialog)

const form = /** @type {HTMLFormElement} */ (dialog.querySelector('form'))
const heading = /** @type {HTMLElement} */ (dialog.querySelector('h2'))
const problem = /** @type {HTMLElement} */ (dialog.querySelector('[role=alert]'))

/** The codes with which Auth says what is wrong with a name or a password: Exists, Value, Denied and Unique. */
const aboutTheLogin = [2, 5, 11, 12]

/** @type {World | undefined} Missing while nobody is logged in. */
let world
let hasProgress = () => true
/** @type {View} */
let view = 'sign-in'
/** What happens if the player leaves the guest behind. @type {() => unknown} */
let afterQuestion = () => {}

/** Opens the dialog. */
export function openAccount() {
  dialog.showModal()
  show(world && !isGuest() ? 'signed-in' : 'sign-in')
}

/**
 * For session.js: tells the dialog about the session.
 * @param {World} playing
 * @param {() => boolean} progress
 */
export function offerAccount(playing, progress) {
  world = playing
  hasProgress = progress
}

/**
 * For session.js: lets the player choose what follows a login that was refused.
 * @param {string} why
 * @param {Record<string, () => unknown>} [choices] come first.
 */
export function askToSignIn(why, choices) {
  world = undefined
  hasProgress = () => true // without a session, nobody can tell
  form.user.value = isGuest() ? '' : accountName()

  cover(why, {
    ...choices,
    'Sign in': openAccount,
    'Start as a new guest': () => leaveGuest(() => {
      forgetToken()
      reload()
    }),
  })
}

/** @param {View} next */
function show(next) {
  view = next
  for (const part of form.querySelectorAll('[data-views]')) {
    part.toggleAttribute('hidden', !part.getAttribute('data-views')?.split(' ').includes(view))
  }
  if (!world) form.up.hidden = true

  const playingAs = world ? `Playing as ${accountName()}` : 'Sign in'
  const headings = { 'sign-up': 'Sign up', 'signed-in': `Signed in as ${accountName()}`, 'sign-in': playingAs }
  heading.textContent = view === 'question' ? `Leave ${accountName()} behind?` : headings[view]
  problem.textContent = ''
  form.go.textContent = view === 'sign-up' ? 'Create account' : 'Sign in'
  form.password.autocomplete = view === 'sign-up' ? 'new-password' : 'current-password'

  const empty = [form.user, form.password, form.repeated].find(input => !input.hidden && !input.value)
  const harmless = [form.keep, form.go, form.close].find(button => !button.hidden)
  const focused = empty ?? harmless
  focused.focus()
}

/**
 * The token is a guest's only key, so the player is asked before it is replaced.
 * @param {() => unknown} action
 */
function leaveGuest(action) {
  if (!isGuest() || !hasProgress()) return action()

  afterQuestion = action
  dialog.showModal()
  show('question')
}

/**
 * Runs one request at a time, so that a double click sends nothing twice.
 * @param {() => Promise<void>} request
 */
async function attempt(request) {
  if (form.ariaBusy) return
  form.ariaBusy = 'true'
  problem.textContent = ''

  try {
    await request()
  } catch (error) {
    console.warn(error)
    if (view === 'question') show('sign-in')
    problem.textContent = explainFailure(error)
  } finally {
    form.ariaBusy = null
  }
}

/** @param {unknown} error */
function explainFailure(error) {
  if (!(error instanceof ServerError)) return 'The server cannot be reached. Please try again.'
  return aboutTheLogin.includes(error.code) ? error.message : error.forPlayer
}

/** Returns what is wrong with the form, or ''. */
function mistake() {
  const bytes = (/** @type {string} */ text) => new TextEncoder().encode(text).length

  if (!form.user.value.trim()) return 'Enter a name.'
  if (bytes(form.user.value) > 255) return 'That name is too long.'
  if (bytes(form.password.value) < 8) return 'A password has at least 8 characters.'
  if (bytes(form.password.value) > 128) return 'That password is too long.'
  if (view === 'sign-up' && form.repeated.value !== form.password.value) return 'The two passwords differ.'
  return ''
}

// Enter signs in. Signing up takes a click and the password once more, so a typo never makes an account.
form.onsubmit = event => {
  event.preventDefault()
  problem.textContent = mistake()
  if (problem.textContent) return

  const login = { Name: form.user.value.trim(), Password: form.password.value }
  const guest = world
  if (guest && view === 'sign-up') {
    return attempt(async () => {
      await signUp(guest, login)
      form.reset()
      show('signed-in')
    })
  }

  return leaveGuest(() => attempt(async () => {
    await signIn(login)
    reload(world)
  }))
}

form.out.onclick = () => attempt(async () => {
  if (world) await signOut(world)
  reload(world)
})
form.up.onclick = () => show('sign-up')
form.back.onclick = () => show('sign-in')
form.abandon.onclick = () => afterQuestion()
form.keep.onclick = form.close.onclick = () => dialog.close()

// The second half of a double click would land on whichever button the next view has there.
form.addEventListener('click', event => {
  if (event.detail < 2 || !(event.target instanceof HTMLButtonElement)) return
  event.preventDefault()
  event.stopPropagation()
}, { capture: true })

dialog.onclose = () => {
  if (dialog.open) return // it was opened again before this event

  form.password.value = form.repeated.value = ''
  if (document.activeElement instanceof HTMLElement) document.activeElement.blur() // Space belongs to the game again
}
