// A React app as the README shows it. TestBrowserSession in cmd/otpd runs it, with the development build of React.

import { StrictMode, createElement as h, useEffect, useState, useSyncExternalStore } from 'react'
import { createRoot } from 'react-dom/client'

function App({ connect, server }) {
  const [world, setWorld] = useState()
  useEffect(() => {
    const stop = new AbortController()
    const login = w => {
      window.logins++
      return w.Porch.Enter('eve')
    }
    connect(server, null, { login, signal: stop.signal }).then(w => setWorld((window.world = w)), error => stop.signal.aborted || console.error(error))
    return () => stop.abort()
  }, [connect, server])
  return world && h(Lodgers, { world })
}

function Lodgers({ world }) {
  const { subscribe, getSnapshot } = world.watch('Lodger')
  return useSyncExternalStore(subscribe, getSnapshot).map(lodger => h(Lodger, { key: lodger.id, world, lodger }))
}

function Lodger({ world, lodger }) {
  const { subscribe, getSnapshot } = world.watch(lodger)
  const now = useSyncExternalStore(subscribe, getSnapshot)
  return h('button', { onClick: () => world.set(now, { Mood: 'glad' }) }, `${now.Name}:${now.Mood ?? ''}`)
}

export function start(connect, server) {
  const root = createRoot(document.getElementById('root'))
  root.render(h(StrictMode, null, h(App, { connect, server })))
  return root
}
