// Draws the herd for BenchmarkClients of cmd/otpd, in Node.js. The argument is the address.
import { connect } from '@otpd/client'
import { timelineOf } from '@otpd/client/predict'

declare const process: { argv: string[] }

const world = await connect(process.argv[2]!, null, {
  async login(world) {
    await world.Gate.Enter(true)
    await world.open('#2', 1)
  },
})
const timeline = timelineOf(world)

for (let frame = 1; ; frame++) {
  timeline.advance()
  const herd = timeline.draw('Sheep', 'Pos')
  let sum = 0
  for (const { position } of herd) sum += position.X + position.Y

  if (frame % 60 === 0) console.log(`draws ${herd.length} at ${sum}`)
  await new Promise(resolve => setTimeout(resolve, Math.ceil(1000 / 60 - performance.now() % (1000 / 60))))
}
