// The command playback, which drives the core of the timeline with the suite's clock.

import type { Reading } from '../../src/gauge.js'
import { Playback } from '../../src/playback.js'
import type { Launch, Track } from '../../src/track.js'

export type Cue = Reading & { do: string; at: number; x: number; teleports: number; input: number; parent: number } &
  { interval?: number; speed?: number; leads?: boolean }

/** All launches are one volley. */
function flightOf({ speed = 1, leads = false }: Cue): Launch {
  return { path: age => age * speed, used: () => true, leads, volley: '', apart: (a, b) => Math.abs(a - b) }
}

export function replay(cues: Cue[]): number[][] {
  const p = new Playback()
  const frames = []
  let track: Track | undefined
  const launched: Track[] = []
  let ran = 0

  for (const c of cues) {
    const sample = { at: c.at, teleports: c.teleports, input: c.input || undefined, value: c.x }
    const parent = String(c.parent)
    if (track && c.interval !== undefined) track.interval = c.interval

    if (c.do === 'launch') launched.push(p.launch(c, parent, flightOf(c)))
    else if (c.do === 'enter') track = p.enter(c, parent, sample, launched.shift())
    else if (c.do === 'add') p.add(c, track!, sample)
    else if (c.do === 'move') track!.move(c, parent)
    else if (c.do === 'leave') p.leave(c, track!)
    else if (c.do === 'later') p.later(c, () => ran++)
    else {
      p.advance(c)
      const drawn = p.tracks.flatMap(t => [t.key, ...t.at(p.now, (a, b, f) => a + (b - a) * f)])
      frames.push([p.now, ran, ...drawn.map(Number)])
    }
  }
  return frames
}
