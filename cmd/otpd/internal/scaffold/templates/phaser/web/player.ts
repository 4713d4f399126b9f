// The own avatar. It is predicted, so it moves at once, and stops at the same walls as on the server.

import type { World } from '@otpd/client'
import { predict, type Predictor } from '@otpd/client/predict'
import type { TiledMap } from '@otpd/client/tiled'
import type { Point } from '@otpd/client/tiles'
import type { AvatarBody, Game } from '../gen/game'
import { step, tileAhead } from './rules'

export class Player {
  facing: Point = { X: 0, Y: 1 }
  /** How often the server has disagreed. If this grows while you walk, rules.ts and game.go differ. */
  corrections = 0

  private predictor?: Predictor<AvatarBody, Point>
  /** The tiles with a fence. Undefined after a change. */
  private fenced?: Set<string>

  constructor(private world: World<Game>, private map: TiledMap) {
    const forgetFences = () => (this.fenced = undefined)
    world.on('Fence', { enter: forgetFences, leave: forgetFences })

    // Each session has a new avatar.
    world.on('Avatar', {
      enter: avatar => {
        if (!avatar.owned) return

        const walk = (body: Point, stick: Point) => step(body, stick, (x, y) => this.blocked(x, y))
        this.predictor = predict(world, avatar, 'Body', walk, { corrected: () => this.corrections++ })
      },
    })
  }

  /** Where to draw the avatar. */
  get shown(): Point {
    return this.predictor?.shown ?? { X: 0, Y: 0 }
  }

  /** The tile on which the player would build. */
  get target(): Point {
    return tileAhead(this.predictor?.value ?? this.shown, this.facing)
  }

  /** Call this in each frame. X and Y are -1, 0 or 1. */
  steer(stick: Point) {
    const due = this.predictor?.due() ?? 0
    if (!stick.X && !stick.Y) return

    this.facing = stick.X ? { X: stick.X, Y: 0 } : stick
    for (let i = 0; i < due; i++) this.predictor?.input(stick)
  }

  async build() {
    const me = await this.world.own('Avatar')
    return me.Build(this.target)
  }

  private blocked(x: number, y: number) {
    this.fenced ??= new Set(this.world.all('Fence').map(({ Pos }) => `${Math.floor(Pos.X)},${Math.floor(Pos.Y)}`))
    return this.map.wall(x, y) || this.fenced.has(`${x},${y}`)
  }
}
