// Compiled and never run: with `otpd schema ts --strict`, only what the server allows compiles.

import { connect, ServerError } from '@otpd/client'
import { predict } from '@otpd/client/predict'
import { Code, Reason, schema, type Hero, type HeroBuyReply, type HeroPos, type OwnHero, type Stack } from './strict.js'

export async function play(): Promise<void> {
  const world = await connect('https://play.example.com:7198', schema, { login: w => w.Gate.Enter('flippy') })
  const me: OwnHero = await world.own('Hero')
  const pos: HeroPos = { X: 1, Y: 2 }
  const bag: readonly Stack[] = me.Bag
  const receipt: HeroBuyReply = await me.Buy({ Item: 'beer' })
  const left: bigint = me.Gold - receipt.Paid
  const at: Date | undefined = world.all('Date')[0]?.At
  console.log(bag, left, at)
  await world.set(me, { Pos: pos, Mood: 'angry', Team: 2 })
  await world.move(me, '#2', 7, { Pos: pos })
  await world.follow(me)
  await me.Say('hello').catch(e => e instanceof ServerError && e.code === Code.Denied)
  void world.closed.then(e => e.reason === Reason.Schema)
  world.on('Hero', {
    BagEntry: (_, index, now, old) => console.log(index + 1, now ?? old),
    enter(h) { if (h.owned) void world.set(h, { Pos: pos }) },
    Hit(h, damage) { console.log(h.Name, damage.toFixed()) },
    Gold(_, now) { console.log(now?.toString()) },
    Duel(h, challenge) { console.log(h.id === challenge.From) },
  })

  const other: Hero = world.all('Hero')[0]!
  await world.set(other, { Team: 1 })
  await other.Poke()
  // @ts-expect-error: only the owner sets it
  await world.set(other, { Pos: pos })
  // @ts-expect-error: only the owner sends it
  await other.Say('hello')
  // @ts-expect-error: undefined for others than the owner
  console.log(other.Gold + 1n)
  // @ts-expect-error: no client sees it
  console.log(me.Secret + 1)
  // @ts-expect-error: fields are set with world.set
  me.Gold = 5n
  // @ts-expect-error: so are their members
  me.Pos.X = 5
  // @ts-expect-error: only the AI sets it
  await world.set(me, { Gold: 5 })
  const values = { Pos: pos, Gold: 5 }
  // @ts-expect-error: also beside a field that may be set
  await world.set(me, values)
  // @ts-expect-error: of a class without any field that clients set
  await world.set(world.all('Date')[0]!, { At: new Date() })
  // @ts-expect-error: an event is sent, not set
  await world.set(me, { Say: 'hello' })
  // @ts-expect-error: only the AI sends it
  await me.Hit(3)
  // @ts-expect-error: the AI calls it, and the owner answers
  await me.Duel({ From: me.id })
  // @ts-expect-error: none of the choices
  await world.set(me, { Mood: 'sad' })
  // @ts-expect-error: none of the choices
  await world.set(me, { Team: 3 })
  // @ts-expect-error: clients never receive it
  world.on('Hero', { Input() {} })
  // @ts-expect-error: there is no such code
  console.log(Code.Sorry)

  const granted = world.allow(me, 'Gold', 'Hit')
  await world.set(granted, { Gold: 5, Pos: pos })
  await granted.Hit(3)
  // @ts-expect-error: this was not granted
  await world.set(granted, { Name: 'x' })
}

/** A page without generated types compiles whatever it does. */
export async function untyped(): Promise<void> {
  const world = await connect('https://play.example.com:7198')
  const me = await world.own('Hero')
  world.on('Hero', { enter(h) { console.log(h.Name) } })
  await world.set(world.allow(me, 'Gold'), { Gold: me.Gold + 1 })
}

export async function run(): Promise<number> {
  const world = await connect('https://play.example.com:7198', schema)
  const me = await world.own('Runner')
  const p = predict(world, me, 'Body', (b, stick) => ({ X: b.X + stick.X }), { between: (a, b, f) => ({ ...b, X: a.X + (b.X - a.X) * f }) })
  for (let n = p.due(); n > 0; n--) p.input({ X: 1 })
  // @ts-expect-error: no such input
  p.input({ Y: 1 })
  // @ts-expect-error: it is not predicted
  predict(world, me, 'Stick', b => b)
  await (await world.own('Hero')).Buy({ Item: 'beer' }, { timeout: 2000 })
  return p.shown.X
}
