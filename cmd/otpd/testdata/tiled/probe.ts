// Replaces the template's web/main.tsx in TestPhaserPageAgreesOnMaps.

import Phaser from 'phaser'
import { drawMap } from './scenery'
import { loadMap } from './tiled'

async function walls(path: string) {
  const { wall, json } = await loadMap(path)
  const row = (y: number) => Array.from({ length: json.width }, (_, x) => wall(x, y) ? '#' : '.').join('')
  return Array.from({ length: json.height }, (_, y) => row(y))
}

/** Draws the top left part of a map, and counts the pixels that differ from a picture. */
async function differences(path: string, picture: string, renderer: 'CANVAS' | 'WEBGL', width: number, height: number) {
  const map = await loadMap(path)
  const game = await new Promise<Phaser.Game>(created => new Phaser.Game({
    type: Phaser[renderer], width, height, pixelArt: true, audio: { noAudio: true },
    scene: {
      preload() {
        this.load.image('expected', picture)
        for (const { name, image } of map.json.tilesets) this.load.image(name, image)
      },
      create() {
        this.cameras.main.roundPixels = false // or a plain canvas makes each image half a pixel larger
        drawMap(this, map)
        created(this.game)
      },
    },
  }))

  function pixels(image: unknown) {
    const context = new OffscreenCanvas(width, height).getContext('2d')!
    context.fillRect(0, 0, width, height)
    context.drawImage(image as CanvasImageSource, 0, 0)
    return context.getImageData(0, 0, width, height).data
  }
  const got = pixels(await new Promise(taken => game.renderer.snapshot(taken)))
  const expected = pixels(game.textures.get('expected').getSourceImage())
  game.loop.stop()

  let count = 0
  for (let i = 0; i < got.length; i += 4) {
    if ([i, i + 1, i + 2].some(at => Math.abs(got[at] - expected[at]) > 8)) count++
  }
  return count
}

Object.assign(window, { walls, differences })
