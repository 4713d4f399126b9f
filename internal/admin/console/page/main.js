// The frame of the console: login, navigation, the view and the inspector beside it.
import * as api from './api.js'
import { clock, count, same } from './format.js'
import { refresh, Region } from './freshness.js'
import { ObjectPanel } from './inspect/object.js'
import { PlacePanel } from './inspect/place.js'
import { AccountPanel, SessionPanel } from './inspect/player.js'
import { h, html, render, useEffect, useErrorBoundary, useLayoutEffect } from './lib/preact.js'
import { MaintenanceBanner } from './maintenance.js'
import { yUp } from './map/axis.js'
import { Palette } from './palette.js'
import { dialog, icon, note, sentence, tag, toast } from './parts.js'
import { useAction, usePoll } from './poll.js'
import { go, here, link, noInspector, route } from './route.js'
import { theme, toggleTheme } from './theme.js'
import { views } from './views.js'
import { online, troubled } from './views/cluster.js'

/** @import { Content } from './lib/preact.js' */
/** @import { View } from './views.js' */
/** @import { Operator, Schema, Status } from './shapes.js' */

const brand = () => html`<div class="brand"><img src="icon.svg" alt="" /><span class="label">otpd</span></div>`
const search = () => api.may('viewer') && dialog.set(h(Palette, {}))
const ownViews = () => views.filter(v => api.may(v.name === 'tables' ? 'designer' : 'viewer'))

function App() {
  const operator = api.operator.use()
  const away = api.awaySince.use()
  // Polled, so that a change of the role arrives, and a login that has ended or a daemon that hangs is noticed.
  const { error } = usePoll([operator === undefined, operator === null], () => operator === null ? undefined : whoAmI(), 2000)
  if (operator) return h(Console, { operator, away })
  if (operator === null) return h(Login, {})
  return (error || away > 0) && html`<p class="empty">${sentence(error?.message ?? 'The daemon does not answer.')} Trying again.</p>`
}

async function whoAmI() {
  const me = await api.me()
  if (!same(me, api.operator.value)) api.operator.set(me)
  return me
}

function Login() {
  const { busy, error, run } = useAction()
  /** @param {SubmitEvent} e */
  function onSubmit(e) {
    e.preventDefault()
    const form = new FormData(/** @type {HTMLFormElement} */ (e.currentTarget))
    run(() => api.logIn({ name: String(form.get('name')), password: String(form.get('password')) }))
  }
  useLayoutEffect(() => {
    dialog.set(null)
    document.querySelector('input')?.focus()
  }, [])
  return html`<div class="card login"><form class="stack" aria-label="Log in" onSubmit=${onSubmit}>
    ${brand()}
    ${api.hasLink() && note('warn', html`Your link has ended, as it does when the daemon restarts. Open the new link${' '}
      that <code>otpd console</code> prints, here or in another tab, and this page goes on where it was.`)}
    <label class="stack"><span>Operator</span><input name="name" autocomplete="username" required /></label>
    <label class="stack"><span>Password</span><input name="password" type="password" autocomplete="current-password" required /></label>
    ${error && note('bad', sentence(error.message))}
    <button class="primary" aria-busy=${busy}>Log in</button>
    <p class="dim">On the daemon's machine, <code>otpd console</code> prints a link that needs no password. There, <code>otpd operator add</code> creates a login, and <code>otpd operator password</code> replaces a lost password.</p>
  </form></div>`
}

/** @param {{operator: Operator, away: number}} props */
function Console({ operator, away }) {
  const { view: name, params } = route.use()
  theme.use()
  const looks = api.may('viewer') // a designer sees nothing of the world
  const view = looks ? views.find(v => v.name === name) : ownViews()[0]
  const status = usePoll([looks], () => looks ? api.status() : undefined, 5000).data
  const schema = usePoll([looks], () => looks ? api.schema() : undefined, 15000).data
  const alarm = usePoll([looks], () => looks ? api.sums({ since: '1s' }) : undefined, 10000).data?.sums.some(s => s.alarm)
  const panel = looks && inspector(params, schema)
  useEffect(() => void (document.title = `${view?.title ?? 'Console'} · otpd`), [view])
  useLayoutEffect(() => { // keys work as soon as the page is there
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
  return html`<div class="app ${away ? 'away' : ''}">
    ${navigation(operator, view, status, !!alarm)}
    <main tabindex="-1">
      ${away > 0 && note('warn', `The daemon has not answered since ${clock(away)}. This is what it said last; the page keeps trying.`)}
      ${looks && h(MaintenanceBanner, {})}
      ${h(Guard, { key: name, content: view ? h(view.component, { schema, status }) : html`<p class="empty">There is no such view.</p>` })}
    </main>
    ${panel && html`<aside class="inspector" aria-label="Inspector" tabindex="-1" key=${panel.key}>${h(Region, { content: h(Guard, { content: panel }) })}</aside>`}
    <div>${h(Region, { content: dialog.use() })}</div>
    <div class="toast" role="status">${toast.use() || null}</div>
  </div>`
}

/** @type {(params: typeof route.value.params, schema?: Schema) => ReturnType<typeof h<any>> | undefined} */
function inspector({ object, session, account, place }, schema) {
  if (object) return h(ObjectPanel, { key: object, id: object, schema })
  if (session) return h(SessionPanel, { key: session, id: session })
  if (account) return h(AccountPanel, { key: `account ${account}`, id: account })
  return place ? h(PlacePanel, { key: place, id: place }) : undefined
}

/**
 * Keeps an error in one view, such as one caused by a mistyped link, from taking the whole page down.
 * @param {{content: Content}} props
 */
function Guard({ content }) {
  const [error, retry] = useErrorBoundary(reportError)
  return error ? note('bad', html`This view has failed: ${String(error)} <button class="small" onClick=${retry}>Try again</button>`) : content
}

/** @type {(operator: Operator, view: View | undefined, status: Status | undefined, alarm: boolean) => Content} */
function navigation(operator, view, status, alarm) {
  /** @type {Record<string, Content>} */
  const badges = {
    sessions: status && html`<span class="dim">${count(online(status))}</span>`,
    daemons: status && (troubled(status) ? tag('check', 'warn') : html`<span class="dim">${status.daemons.filter(d => d.state === 'ready').length}</span>`),
    sums: alarm && tag('alarm', 'bad'),
  }
  return html`<nav class="side" aria-label="Views">
    ${brand()}
    ${api.may('viewer') && html`<button class="search" onClick=${search}>${icon('M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9zM10.3 10.3l3.2 3.2')}<span class="label grow">Search</span><kbd>/</kbd></button>`}
    ${ownViews().map(v => html`
      ${v.group && html`<h3>${v.group}</h3>`}
      <a href=${link(v.name)} title="${v.title} (g ${v.key})" aria-current=${v === view ? 'page' : undefined}
        onClick=${() => location.hash === link(v.name) && refresh()}>
        ${icon(v.icon)}<span class="label grow">${v.title}</span><span class="label">${badges[v.name]}</span>
      </a>`)}
    <footer><div class="row">
      <div class="label grow"><div class="cut">${operator.name}</div><div class="dim">${operator.role}</div></div>
      <button class="quiet" aria-label="Switch between light and dark" title="Light or dark" onClick=${toggleTheme}>${icon('M13.5 9.6A5.8 5.8 0 116.4 2.5a5.2 5.2 0 007.1 7.1z')}</button>
      <button class="quiet" aria-label="Log out" title="Log out" onClick=${api.logOut}>${icon('M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3')}</button>
    </div></footer>
  </nav>`
}

/** @param {string} selector */
const focus = selector => /** @type {HTMLElement | null} */ (document.querySelector(selector))?.focus()
const focusView = () => focus('main :is(canvas, .table, .scroll)')

let lastKey = ''

/** @param {KeyboardEvent} e */
function onKeyDown(e) {
  const afterG = lastKey === 'g'
  lastKey = ''
  if (dialog.value || e.altKey) return
  const typing = e.target instanceof Element && e.target.matches('input:not([type=range]), textarea, select')
  const view = afterG && views.find(v => v.key === e.key)
  if (e.ctrlKey || e.metaKey) {
    if (e.key !== 'k') return
    search()
  } else if (typing) {
    return
  } else if (view) {
    go(link(view.name))
    setTimeout(focusView)
  } else if (e.key === '/') {
    search()
  } else if (e.key === 'i') {
    focus('.inspector')
  } else if (e.key === 'Escape') {
    go(here({ ...noInspector, why: '' }))
    focusView()
  } else {
    lastKey = e.key
    return
  }
  e.preventDefault()
}

/** Logs in by a printed link, and stays in a view. @param {string} view */
function openLink(view) {
  const params = api.takeToken(view.startsWith('#/') ? view : link('map'))
  if (!params) return

  if (params.get('y') === 'up') yUp.set(true)
  go(location.hash)
}

openLink('')
addEventListener('hashchange', e => openLink(new URL(e.oldURL).hash))
render(h(App, {}), document.body)
