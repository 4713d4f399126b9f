// otpd dev adds this script to every page. It shows errors of the build, and reloads the page when that is outdated.
// It polls, because a browser has only six connections to a host for all of its tabs.
const loaded = new URL(import.meta.url).searchParams.get('version')
const box = Object.assign(document.createElement('pre'), { id: 'otpd-dev', hidden: true })
box.style.cssText = 'position:fixed;inset:auto 0 0;z-index:2147483647;margin:0;padding:16px;max-height:50vh;overflow:auto;' +
  'white-space:pre-wrap;text-align:left;font:14px monospace;color:#fff;background:#7f1d1df2'
document.documentElement.append(box)

async function poll() {
  const state = await fetch('/.otpd-dev/state').then(r => r.json()).catch(() => ({ problem: 'otpd dev does not answer.' }))
  if (state.version && state.version !== loaded) return location.reload()
  if (box.textContent !== state.problem) box.textContent = state.problem
  box.hidden = !state.problem
  setTimeout(poll, 250)
}
poll()
