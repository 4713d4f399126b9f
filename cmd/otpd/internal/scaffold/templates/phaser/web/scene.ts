// Draws the map, and a sprite for each object in view.

import type { World } from '@otpd/client'
import { timelineOf } from '@otpd/client/predict'
import type { TiledMap } from '@otpd/client/tiled'
import type { Point } from '@otpd/client/tiles'
import Phaser from 'phaser'
import type { Avatar, Game } from '../gen/game'
import type { Player } from './player'
import { hopTime } from './rules'
import { depth, Scenery } from './scenery'

/** sprites.png has a row of things, and then a row for each outfit: three frames each of front, side and back. */
const sheet = { size: 16, columns: 9, outfits: 4, Log: 0, Fence: 1, Slime: 2, target: 4 }

/** A player sees at least 15 tiles in each direction: see the grid in world.go. */
const tilesInView = 30

/** What shows an avatar. */
interface Figure {
  sprite: Phaser.GameObjects.Sprite
  label: Phaser.GameObjects.Text
  facing: Point
}

export class WorldScene extends Phaser.Scene {
  private sprites = new Map<string, Phaser.GameObjects.Sprite>()
  /** By the timeline's keys. */
  private figures = new Map<number, Figure>()
  private scenery!: Scenery
  private target!: Phaser.GameObjects.Sprite
  private held = new Set<string>()
  /** The side of a tile in pixels. */
  private tile: number

  constructor(private world: World<Game>, private map: TiledMap, private player: Player) {
    super('world')
    this.tile = map.tileSize
  }

  preload() {
    this.load.spritesheet('sprites', 'sprites.png', { frameWidth: sheet.size })
  }

  create() {
    this.scenery = new Scenery(this, this.map)
    this.target = this.add.sprite(0, 0, 'sprites', sheet.target).setOrigin(0).setScale(this.tile / sheet.size)

    // The world outlives a scene that restarts, so the scene takes its handlers along.
    const stops = [this.showThings('Log'), this.showThings('Fence'), this.showSlimes(), this.showBites(), this.listen()]
    this.events.once('shutdown', () => {
      for (const stop of stops) stop()
      this.sprites.clear()
      this.figures.clear()
    })
  }

  update() {
    this.player.steer(this.stick())

    const { shown, target } = this.player
    const zoom = Math.max(this.scale.width, this.scale.height) / tilesInView / this.tile
    this.cameras.main.setZoom(zoom > 1 ? Math.ceil(zoom) : zoom).centerOn(shown.X * this.tile, shown.Y * this.tile)
    this.target.setPosition(target.X * this.tile, target.Y * this.tile)

    this.scenery.draw(this.cameras.main)
    this.drawAvatars()
  }

  /** Tracks keys by their place on the keyboard, so that WASD works with any layout. */
  private listen() {
    const listening = new AbortController(), { signal } = listening
    addEventListener('keydown', e => this.held.add(e.code), { signal })
    addEventListener('keyup', e => this.held.delete(e.code), { signal })
    addEventListener('blur', () => this.held.clear(), { signal })
    return () => listening.abort()
  }

  private stick(): Point {
    const pointer = this.input.activePointer
    if (pointer.isDown && pointer.downElement === this.game.canvas) {
      const angle = Math.atan2(pointer.y - this.scale.height / 2, pointer.x - this.scale.width / 2)
      return { X: Math.round(Math.cos(angle)), Y: Math.round(Math.sin(angle)) }
    }

    const held = (...codes: string[]) => Number(codes.some(code => this.held.has(code)))
    return {
      X: held('ArrowRight', 'KeyD') - held('ArrowLeft', 'KeyA'),
      Y: held('ArrowDown', 'KeyS') - held('ArrowUp', 'KeyW'),
    }
  }

  private addSprite(id: string, at: Point, frame: number) {
    const sprite = this.add.sprite(at.X * this.tile, at.Y * this.tile, 'sprites', frame)
    this.sprites.set(id, sprite)
    return sprite.setScale(this.tile / sheet.size).setDepth(at.Y)
  }

  private removeSprite(id: string) {
    const sprite = this.sprites.get(id)!
    this.tweens.killTweensOf(sprite)
    this.sprites.delete(id)
    sprite.destroy()
  }

  private showThings(type: 'Log' | 'Fence') {
    return this.world.on(type, {
      enter: (thing: { id: string; Pos: Point }) => this.addSprite(thing.id, thing.Pos, sheet[type]),
      leave: (thing: { id: string }) => this.removeSprite(thing.id),
    })
  }

  private showSlimes() {
    const frames = this.anims.generateFrameNumbers('sprites', { start: sheet.Slime, end: sheet.Slime + 1 })
    if (!this.anims.exists('wobble')) this.anims.create({ key: 'wobble', frames, duration: hopTime, repeat: -1 })

    return this.world.on('Slime', {
      enter: slime => this.addSprite(slime.id, slime.Pos, sheet.Slime).play('wobble'),
      leave: slime => this.removeSprite(slime.id),
      Pos: (slime, { X, Y }) => {
        const targets = this.sprites.get(slime.id)!
        this.tweens.killTweensOf(targets)
        this.tweens.add({ targets, x: X * this.tile, y: Y * this.tile, depth: Y, duration: hopTime, ease: 'Cubic' })
      },
    })
  }

  private showBites() {
    return this.world.on('Avatar', {
      Health: (avatar, now, old) => {
        if (avatar.owned && now < old) this.cameras.main.shake(120, 0.001)
      },
    })
  }

  /** The timeline has the own avatar as it is predicted, and the others a little late, at an even speed. */
  private drawAvatars() {
    const timeline = timelineOf(this.world)
    timeline.advance()

    const gone = new Map(this.figures)
    for (const { key, object, position } of timeline.draw('Avatar', 'Body')) {
      this.drawAvatar(this.figures.get(key) ?? this.addFigure(key, position), object!, position)
      gone.delete(key)
    }

    for (const [key, { sprite, label }] of gone) {
      sprite.destroy()
      label.destroy()
      this.figures.delete(key)
    }
  }

  private addFigure(key: number, at: Point): Figure {
    const style = { fontFamily: 'system-ui', fontSize: 13, fontStyle: 'bold', stroke: '#14232b', strokeThickness: 3 }
    const label = this.add.text(0, 0, '', style).setOrigin(0.5, 1).setDepth(depth.above)
    const sprite = this.add.sprite(at.X * this.tile, at.Y * this.tile, 'sprites', sheet.columns)
    sprite.setScale(this.tile / sheet.size).setOrigin(0.5, 0.7)

    const figure = { sprite, label, facing: { X: 0, Y: 1 } }
    this.figures.set(key, figure)
    return figure
  }

  private drawAvatar(figure: Figure, avatar: Avatar, at: Point) {
    const { sprite, label } = figure
    const x = at.X * this.tile, y = at.Y * this.tile
    const walking = x !== sprite.x || y !== sprite.y
    if (walking) figure.facing = { X: x - sprite.x, Y: y - sprite.y }

    const { facing } = avatar.owned ? this.player : figure
    const row = 1 + parseInt(avatar.id.slice(-2), 16) % sheet.outfits
    const side = facing.X ? 3 : facing.Y < 0 ? 6 : 0
    const pose = walking ? 1 + Math.floor(this.time.now / 130) % 2 : 0

    sprite.setFrame(row * sheet.columns + side + pose).setFlipX(facing.X < 0).setPosition(x, y).setDepth(at.Y)
    label.setText(avatar.Name).setPosition(x, y - 0.75 * this.tile).setScale(1 / this.cameras.main.zoom)
  }
}
