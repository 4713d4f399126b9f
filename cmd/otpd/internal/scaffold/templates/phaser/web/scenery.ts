// Draws the part of the map that is around the camera, so a large map costs no more than a small one.

import type { Sprite, TiledMap } from '@otpd/client/tiled'
import Phaser from 'phaser'

const { Rectangle } = Phaser.Geom

/** Sprites are sorted by their row, between these two. */
export const depth = { ground: -1, above: 10_000 }

/** How many tiles beyond the view are drawn, so that most frames have nothing to change. */
const margin = 2

export class Scenery {
  /** One for each layer of the map. Their images are used again as the camera moves. */
  private pools: Phaser.GameObjects.Layer[]
  private drawn = new Rectangle()

  constructor(private scene: Phaser.Scene, private map: TiledMap) {
    this.pools = map.layers.map(layer => scene.add.layer().setDepth(layer.above ? depth.above : depth.ground))
  }

  /** Call this in each frame, after the camera has moved. */
  draw({ midPoint, displayWidth, displayHeight }: Phaser.Cameras.Scene2D.Camera) {
    const view = Rectangle.CenterOn(new Rectangle(0, 0, displayWidth, displayHeight), midPoint.x, midPoint.y)
    if (Rectangle.ContainsRect(this.drawn, view)) return
    this.drawn = Rectangle.Inflate(view, margin * this.map.tileSize, margin * this.map.tileSize)

    for (const [i, pool] of this.pools.entries()) {
      const sprites = this.map.layers[i].sprites(this.drawn)
      while (pool.length < sprites.length) pool.add(this.scene.make.image({}, false))

      for (const [n, image] of (pool.list as Phaser.GameObjects.Image[]).entries()) {
        image.setVisible(n < sprites.length)
        if (image.visible) this.show(image, sprites[n])
      }
    }
  }

  private show(image: Phaser.GameObjects.Image, sprite: Sprite) {
    const { textures } = this.scene
    const key = `map ${this.map.images.indexOf(sprite.image)}`
    if (!textures.exists(key)) textures.addImage(key, sprite.image as HTMLImageElement) // it takes a canvas, too

    const { x, y, width, height } = sprite.frame
    const frame = `${x},${y},${width},${height}`
    textures.get(key).add(frame, 0, x, y, width, height) // does nothing if the frame exists

    image.setTexture(key, frame).setPosition(sprite.x, sprite.y).setDisplaySize(sprite.width, sprite.height)
    image.setFlip(sprite.flipX, sprite.flipY).setRotation(sprite.rotation).setAlpha(sprite.opacity)
  }
}
