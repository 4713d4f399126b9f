// Components that record their renders. TestHooksRenderOncePerChange runs them in Node.js. The rest checks types.

import type { World } from '@otpd/client'
import { useAll, useObject, useOwn } from '@otpd/client/react'
import { Fragment, createElement } from 'react'
import type { Game } from './strict.js'

/** Returns an element whose components draw nothing, and report the result of their hook at each render. */
export function probes(world: World, report: (render: string) => void) {
  const [first] = world.all('A')
  const hooks: Record<string, () => unknown> = {
    own: () => useOwn(world, 'A', a => ({ mine: [a.Mine] })),
    whole: () => useOwn(world, 'A')?.Seen,
    object: () => useObject(world, first, a => a.Mine),
    count: () => useAll(world, 'A', all => all.length),
    high: () => [...useAll(world, 'A', all => new Set(all.filter(a => a.Seen > 50).map(a => a.id)))],
    unconnected: () => [useOwn(undefined, 'A'), useAll(undefined, 'A'), useObject(world, undefined)],
  }

  function Probe({ name }: { name: string }) {
    report(`${name}=${JSON.stringify(hooks[name]!())}`)
    return null
  }

  return createElement(Fragment, null, ...Object.keys(hooks).map(name => createElement(Probe, { name })))
}

export function useTypes(world: World<Game>): unknown[] {
  const gold: bigint | undefined = useOwn(world, 'Hero', me => me.Gold + 1n)
  const names: string[] = useAll(world, 'Hero', all => all.map(hero => hero.Name))
  const name: string | undefined = useObject(world, useAll(world, 'Hero')[0], hero => hero.Name)

  // @ts-expect-error: there is no such class
  useOwn(world, 'Villain')
  // @ts-expect-error: there is no such field
  useOwn(world, 'Hero', me => me.Silver)

  return [gold, names, name, useOwn(world, 'Hero')?.Buy({ Item: 'beer' })]
}
