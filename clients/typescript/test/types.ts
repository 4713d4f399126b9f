// Compiled and never run: a game's types are those of its schema.

import { useSyncExternalStore } from 'react'
import { connect, Smoother } from '@otpd/client'
import { schema, type Avatar } from './game.js'

export async function play(): Promise<void> {
  const world = await connect('https://play.example.com:7198', schema)
  await world.Gate.Enter({ Name: 'flippy' })
  const me = await world.own('Avatar')
  world.on('Avatar', {
    enter(a) { console.log(a.Name, a.parent, a.zone) },
    leave(a, gone) { console.log(a.id, gone) },
    Say(a, text) { console.log(`${a.Name}: ${text.trim()}`) },
    HP(a, now, old) { if (now < old) console.log(a.Name) },
    Duel(a, challenge) { return { Accepted: challenge.From !== a.id } },
  })
  const view = await world.follow(me)
  await world.set(me, { Pos: { X: 1, Y: 2, At: Math.round(world.now() * 1000) } })
  await me.Say('hello')
  const receipt = await me.Buy({ Item: 'beer' })
  const left: bigint = me.Gold - receipt.Paid
  const way = new Smoother<Avatar['Pos']>((a, b, f) => ({ X: a.X + (b.X - a.X) * f, Y: a.Y + (b.Y - a.Y) * f, At: b.At }))
  way.add(Number(me.Pos.At) / 1000, me.Pos)
  console.log(left, way.at(world.now())?.X)
  await view.close()
  await me.Buy({ Item: 'beer' }, { signal: AbortSignal.timeout(1000) })
  const off: () => void = world.on('Avatar', {})
  const store = world.watch(me)
  const list = world.watch('Avatar')
  const hp: number = useSyncExternalStore(store.subscribe, store.getSnapshot).HP
  console.log(off, hp, useSyncExternalStore(list.subscribe, list.getSnapshot)[0]?.Name, world.roundTrip?.toFixed())

  // @ts-expect-error: there is no such field
  await world.set(me, { Hat: 1 })
  // @ts-expect-error: another type
  await world.set(me, { HP: 'full' })
  // @ts-expect-error: an event is sent, not set
  await world.set(me, { Say: 'hello' })
  // @ts-expect-error: there is no such class
  world.on('Dragon', {})
  // @ts-expect-error: a member is missing
  await me.Buy({})
}
