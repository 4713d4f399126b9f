// Builds the page's elements. Strings become text, never HTML: players choose their names and words.

/** @param {string} selector */
export const $ = selector => /** @type {HTMLElement} */ (document.querySelector(selector))

/**
 * @param {string} tag may have a class, as in 'li.own'.
 * @param {...(Node | string | false)} children
 */
export function element(tag, ...children) {
  const [name, className = ''] = tag.split('.')
  const made = Object.assign(document.createElement(name), { className })
  made.append(...children.filter(child => child !== false))
  return made
}

/** @param {string} label @param {() => unknown} action @param {string} [className] */
export function button(label, action, className = '') {
  return onClick(Object.assign(document.createElement('button'), { textContent: label, className }), action)
}

/**
 * Runs an action for a click, unless the last one still waits for its answer. session.js shows an error.
 * @template {HTMLElement} E
 * @param {E} target
 * @param {() => unknown} action
 */
export function onClick(target, action) {
  target.onclick = () => whileBusy(target, action)
  return target
}

/**
 * Sends what the player has typed into a form. The text stays there if it is refused.
 * @param {string} selector
 * @param {(text: string) => Promise<unknown>} send
 */
export function onSubmit(selector, send) {
  const form = /** @type {HTMLFormElement} */ ($(selector))
  form.onsubmit = event => {
    event.preventDefault()
    const typed = form.text.value
    if (!typed.trim()) return form.text.focus()

    return whileBusy(form, async () => {
      await send(typed.trim())
      if (form.text.value.startsWith(typed)) form.text.value = form.text.value.slice(typed.length)
    })
  }
}

/** @param {HTMLElement} target @param {() => unknown} action */
async function whileBusy(target, action) {
  if (target.ariaBusy) return

  target.ariaBusy = 'true'
  try {
    await action()
  } finally {
    target.ariaBusy = null
  }
}

// The second half of a double click would buy twice, or land on the button that has taken the place of the first.
addEventListener('click', event => {
  if (event.detail < 2 || !(event.target instanceof Element && event.target.closest('button, #scene'))) return
  event.preventDefault()
  event.stopPropagation()
}, { capture: true })

/** @param {string} selector @param {string} text */
export function showText(selector, text) {
  if ($(selector).textContent !== text) $(selector).textContent = text
}

/** @type {Map<string, string>} */
const shownRows = new Map()

/**
 * Gives an element one child for each row. It does nothing while the rows stay the same, so each frame may call it.
 * @template Row
 * @param {string} selector
 * @param {readonly Row[]} rows
 * @param {(row: Row, index: number) => Node} build
 */
export function showRows(selector, rows, build) {
  const json = JSON.stringify(rows)
  if (shownRows.get(selector) === json) return

  shownRows.set(selector, json)
  $(selector).replaceChildren(...rows.map(build))
}

let statusTimer = 0

/** Shows a text for as long as it takes to read it. @param {string} text */
export function say(text) {
  showText('#status', text)
  clearTimeout(statusTimer)
  statusTimer = setTimeout(() => showText('#status', ''), 3000 + 60 * text.length)
}

/** The id of the section that the panel shows, or ''. */
export let panel = ''

/** @param {string} id of a section, or '' to close the panel. */
export function openPanel(id) {
  panel = id
  $('aside').hidden = !id
  for (const section of document.querySelectorAll('section')) section.hidden = section.id !== id
  for (const opener of document.querySelectorAll('[data-opens]')) {
    opener.ariaExpanded = String(opener.getAttribute('data-opens') === id)
  }
}

/** Puts a red mark on the button of a section, or removes it. @param {string} id @param {number | string} news */
export function showNews(id, news) {
  const { dataset } = $(`[data-opens=${id}]`)
  if (!news) delete dataset.news
  else if (dataset.news !== String(news)) dataset.news = String(news)
}
