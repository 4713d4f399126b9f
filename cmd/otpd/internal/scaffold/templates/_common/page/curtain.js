// The screen that takes the game's place while the page has no session. session.css hides everything else meanwhile.

const curtain = Object.assign(document.createElement('div'), { id: 'curtain' })
const message = Object.assign(document.createElement('p'), { role: 'status', textContent: 'Connecting…' })
curtain.append(message)
document.body.append(curtain)

let isReloading = false

/** Whether the player is logged in and connected. */
export const isPlaying = () => document.body.classList.contains('playing')

/**
 * Hides the game behind a text.
 * @param {string} text
 * @param {Record<string, () => unknown>} [choices] are buttons, by their labels.
 */
export function cover(text, choices = {}) {
  if (isReloading) return

  const buttons = Object.entries(choices).map(([label, onclick], i) => {
    return Object.assign(document.createElement('button'), { textContent: label, onclick, className: i ? '' : 'main' })
  })
  message.textContent = text
  curtain.replaceChildren(message, ...buttons)
  document.body.classList.remove('playing')
  for (const dialog of document.querySelectorAll('dialog')) dialog.close()
}

export function uncover() {
  if (isReloading) return

  message.textContent = ''
  document.body.classList.add('playing')
}

/**
 * Loads the page again, which then logs in with the stored token.
 * @param {import('./login.js').World} [world] is closed first, so that the next page does not resume its session.
 */
export function reload(world) {
  cover('Connecting…')
  isReloading = true
  world?.close()
  location.reload()
}

// The game gets no keys while it is hidden or behind a dialog. It still hears when a held key is released.
for (const type of ['keydown', 'keypress']) {
  addEventListener(type, event => {
    if (!isPlaying() || document.querySelector('#account-dialog[open]')) event.stopImmediatePropagation()
  }, { capture: true })
}
