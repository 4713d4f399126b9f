// The dialog for signing up and signing in.

import { signIn, startAsGuest } from './login.js'

/** @param {string} selector */
export const $ = selector => /** @type {HTMLElement} */ (document.querySelector(selector))

const dialog = /** @type {HTMLDialogElement} */ ($('dialog'))
const form = document.forms[0]

$('#account').onclick = () => dialog.showModal()
$('#close').onclick = () => dialog.close()
$('#guest').onclick = startAsGuest
dialog.onclose = () => $('#account').blur() // Space belongs to the game again

/** @param {import('./login.js').World} [world] is missing if the player is not logged in. */
export function offerAccount(world) {
  form.onsubmit = async event => {
    event.preventDefault()
    const login = { Name: form.user.value, Password: form.password.value }

    try {
      if (world && event.submitter?.id === 'up') {
        await world.Auth.SignUp(login) // the guest becomes an account, and keeps everything
        const me = await world.own('Avatar')
        await me.Rename({})
        dialog.close()
      } else {
        await signIn(login)
        world?.close()
        location.reload()
      }
    } catch (error) {
      $('#advice').textContent = /** @type {Error} */ (error).message
    }
  }
}

/** @param {Error} refusal */
export function askToSignIn(refusal) {
  offerAccount()
  $('#advice').textContent = `Please sign in again: ${refusal.message}`
  $('#up').hidden = true
  $('#guest').hidden = false
  dialog.showModal()
}
