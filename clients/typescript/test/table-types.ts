// What openTable has to infer. This file is only compiled.

import { openTable, type RowOf, type World } from '@otpd/client'

interface Ware { readonly ID: string; readonly Price: number }

interface Shop {
  classes: Record<never, never>
  uberdogs: {
    Auth: { Guest(secret: string): Promise<void> }
    WareTable: { Page(arg: string, options?: { timeout?: number }): Promise<ReadonlyArray<Ware>> }
  }
}

export async function typed(world: World<Shop>): Promise<RowOf<Shop['uberdogs']['WareTable']> | undefined> {
  const wares = await openTable(world, 'WareTable')
  // @ts-expect-error: clients do not get that column
  console.log(wares.rows[0]?.Cost)
  // @ts-expect-error: there is no such table
  await openTable(world, 'WaresTable')
  // @ts-expect-error: it is no table
  await openTable(world, 'Auth')
  return wares.get('cap')
}

export async function untyped(world: World): Promise<number> {
  return (await openTable(world, 'WareTable')).rows[0].Price
}
