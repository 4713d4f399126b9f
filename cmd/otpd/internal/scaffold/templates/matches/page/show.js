// Puts text into the page, never as HTML: players choose their names. What is already there is left alone.

/** @param {string} selector */
export const $ = selector => /** @type {HTMLElement} */ (document.querySelector(selector))

let statusTimer = 0

/** Shows a text for as long as it takes to read it. @param {string} text */
export function say(text) {
  showText('#status', text)
  clearTimeout(statusTimer)
  statusTimer = setTimeout(() => showText('#status', ''), 3000 + 60 * text.length)
}

/** @param {string} selector @param {string} text */
export function showText(selector, text) {
  if ($(selector).textContent !== text) $(selector).textContent = text
}

/** @param {string} selector of a list @param {{ cells: unknown[], style: string }[]} rows */
export function showRows(selector, rows) {
  const list = $(selector), shown = JSON.stringify(rows)
  if (list.dataset.shown === shown) return
  list.dataset.shown = shown

  list.replaceChildren(...rows.map(({ cells, style }) => {
    const row = Object.assign(document.createElement('li'), { className: style })
    row.append(...cells.map(cell => Object.assign(document.createElement('span'), { textContent: String(cell) })))
    return row
  }))
}

/** Formats a duration as in 0:42. @param {number} seconds */
export const clock = seconds => `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
