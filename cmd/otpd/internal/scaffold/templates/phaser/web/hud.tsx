// What is shown on top of the map. A component renders only when the result of its selector changes, so walking
// renders nothing.

import type { World } from '@otpd/client'
import { useAll, useOwn } from '@otpd/client/react'
import { useEffect } from 'react'
import type { Game } from '../gen/game'
import { fullHealth } from './rules'
import { openAccount } from './session.js'

export function Hud({ world, status, build }: { world: World<Game>; status: string; build: () => void }) {
  return (
    <>
      <header>
        <div className="panel">
          <Stats world={world} />
          <div id="status" role="status">{status}</div>
        </div>
        {/* A click does not take the focus, so that Space keeps building. */}
        <button onMouseDown={event => event.preventDefault()} onClick={openAccount}>Account</button>
      </header>
      <footer>
        <BuildButton build={build} />
        <div className="panel">Walk with the arrow keys, WASD or a finger. <Company world={world} /></div>
      </footer>
    </>
  )
}

function Stats({ world }: { world: World<Game> }) {
  const me = useOwn(world, 'Avatar', ({ Health, Wood }) => ({ Health, Wood }))
  if (!me) return null

  return (
    <div>
      <span id="health" role="img" aria-label={`Health: ${me.Health}`}>
        {'♥'.repeat(me.Health)}<span>{'♥'.repeat(Math.max(0, fullHealth - me.Health))}</span>
      </span>
      <b id="wood">{me.Wood} wood</b>
    </div>
  )
}

function Company({ world }: { world: World<Game> }) {
  const players = useAll(world, 'Avatar', all => all.length)
  return players > 1 ? `${players} players are here.` : <a href="?player=next" target="_blank">Open a second player</a>
}

function BuildButton({ build }: { build: () => void }) {
  useEffect(() => {
    function onKey(event: KeyboardEvent) {
      if (event.code === 'Space' && !event.repeat && event.target === document.body) build()
    }
    addEventListener('keydown', onKey)
    return () => removeEventListener('keydown', onKey)
  }, [build])

  return <button id="build" className="main" onClick={build}>Build or remove a fence <kbd>Space</kbd></button>
}
