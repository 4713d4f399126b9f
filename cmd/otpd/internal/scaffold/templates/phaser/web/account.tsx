// The dialog for signing up and signing in.

import type { World } from '@otpd/client'
import { useEffect, useRef, useState } from 'react'
import type { Game } from '../gen/game'
import { signIn, startAsGuest } from './login'

interface Props {
  /** Missing if the login was refused. */
  world?: World<Game>
  advice?: string
  onClose(): void
}

const invitation = 'Sign up to choose a name, and to play on other devices. You keep your wood.'

export function AccountDialog({ world, advice = invitation, onClose }: Props) {
  const [problem, setProblem] = useState<string>()
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => dialog.current?.showModal(), [])

  async function submit(event: SubmitEvent) {
    event.preventDefault()
    const form = event.target as HTMLFormElement
    const login = { Name: form.user.value, Password: form.password.value }

    if (world && event.submitter?.id === 'up') {
      await world.Auth.SignUp(login) // the guest becomes an account, and keeps everything
      const me = await world.own('Avatar')
      await me.Rename({})
      onClose()
    } else {
      await signIn(login)
      world?.close()
      location.reload()
    }
  }

  return (
    <dialog className="panel" ref={dialog} onClose={onClose}>
      <form onSubmit={event => submit(event.nativeEvent).catch(error => setProblem(error.message))}>
        <p role="status">{problem ?? advice}</p>
        <input name="user" placeholder="Name" aria-label="Name" autoComplete="username" required />
        <input name="password" type="password" placeholder="Password" aria-label="Password" minLength={8} required />
        {world && <button id="up" className="main">Sign up</button>}
        <button>Sign in</button>
        <button type="button" onClick={world ? onClose : startAsGuest}>{world ? 'Close' : 'Start as a new guest'}</button>
      </form>
    </dialog>
  )
}
