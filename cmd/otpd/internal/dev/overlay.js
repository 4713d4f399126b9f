// otpd dev adds this script to every page. It shows errors of the game and of the page, and reloads the page when that is outdated.
// It is no module, so that it runs before the page's modules and sees their errors.
// It polls, because a browser has only six connections to a host for all of its tabs.
{
  const loaded = new URL(document.currentScript.src).searchParams.get('version')
  const box = Object.assign(document.createElement('pre'), { id: 'otpd-dev', hidden: true, title: 'Click to close' })
  box.style.cssText = 'position:fixed;inset:auto 0 0;z-index:2147483647;margin:0;padding:16px;max-height:50vh;overflow:auto;' +
    'white-space:pre-wrap;text-align:left;font:14px monospace;color:#fff;background:#7f1d1df2'
  document.documentElement.append(box)

  let pageError = '', closed = ''
  const path = url => url.replace(location.origin + '/', '')
  addEventListener('error', e => {
    if (e.target instanceof HTMLScriptElement) pageError ||= `The page cannot load ${path(e.target.src) || 'a script'}, or a file that it imports.`
    else if (e.filename) pageError ||= `${path(e.filename)}:${e.lineno}: ${e.message}`
  }, true)
  box.onclick = () => {
    if (getSelection().isCollapsed) closed = box.textContent
  }

  const poll = async () => {
    const answer = await fetch('/.otpd-dev/state').catch(() => null)
    if (answer?.status === 404) return location.reload() // the game itself has the port now
    const state = await answer?.json().catch(() => null) ?? { problem: 'otpd dev does not answer.' }
    if (state.version && state.version !== loaded) return location.reload()
    const text = `${state.problem}\n\n${pageError}`.trim()
    if (box.textContent !== text) [box.textContent, closed] = [text, '']
    box.hidden = text === closed
    setTimeout(poll, 250)
  }
  poll()
}
