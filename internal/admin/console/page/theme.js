import { signal } from './signal.js'

const system = matchMedia('(prefers-color-scheme: dark)')
const preferred = () => localStorage.getItem('otpd-theme') ?? (system.matches ? 'dark' : 'light')

export const theme = signal('')

/** @type {Map<string, string>} */
const resolved = new Map()

function apply() {
  document.documentElement.dataset.theme = preferred()
  resolved.clear()
  theme.set(preferred())
}
system.addEventListener('change', apply)
apply()

export function toggleTheme() {
  localStorage.setItem('otpd-theme', theme.value === 'dark' ? 'light' : 'dark')
  apply()
}

/**
 * Returns a colour of style.css in a form that a canvas accepts. light-dark() is only resolved when an element uses it.
 * @param {string} name without the dashes
 */
export function colour(name) {
  let value = resolved.get(name)
  if (!value) {
    const probe = document.body.appendChild(document.createElement('i'))
    probe.style.color = `var(--${name})`
    resolved.set(name, value = getComputedStyle(probe).color)
    probe.remove()
  }
  return value
}
