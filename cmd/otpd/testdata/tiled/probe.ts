// Replaces the template's web/main.tsx in TestPhaserPageAgreesOnMaps.

import { loadMap, type Area, type TiledMap } from '@otpd/client/tiled'
import Phaser from 'phaser'
import { Scenery } from './scenery'

/** Returns the rows of a map with a border of one tile, or else why the map cannot be loaded. */
function walls(path: string) {
  return loadMap(path).then(({ wall, width, height }) => {
    const row = (y: number) => Array.from({ length: width + 2 }, (_, x) => wall(x - 1, y) ? '#' : '.').join('')
    return Array.from({ length: height + 2 }, (_, y) => row(y - 1)).join('\n')
  }, error => error.message)
}

// docs/games/tiled.md shows this function.
function draw(context: CanvasRenderingContext2D, map: TiledMap, view: Area) {
  for (const sprite of map.layers.flatMap(layer => layer.sprites(view))) {
    const { image, frame, width, height } = sprite
    context.save()
    context.translate(sprite.x - view.x, sprite.y - view.y)
    context.rotate(sprite.rotation)
    context.scale(sprite.flipX ? -1 : 1, sprite.flipY ? -1 : 1)
    context.globalAlpha = sprite.opacity
    context.drawImage(image, frame.x, frame.y, frame.width, frame.height, -width / 2, -height / 2, width, height)
    context.restore()
  }
}

/** Returns a black canvas, which is what Phaser starts with. */
function blank({ width, height }: Area) {
  const context = Object.assign(document.createElement('canvas'), { width, height }).getContext('2d')!
  context.imageSmoothingEnabled = false
  context.fillRect(0, 0, width, height)
  return context
}

/** The camera has seen the whole map before, and then none of it, so that images are used again or left over. */
async function drawInPhaser(type: number, map: TiledMap, view: Area) {
  const game = await new Promise<Phaser.Game>(created => new Phaser.Game({
    type, width: view.width, height: view.height, pixelArt: true, audio: { noAudio: true },
    scene: {
      create() {
        const camera = this.cameras.main, scenery = new Scenery(this, map)
        camera.roundPixels = false // or a plain canvas makes each image half a pixel larger

        scenery.draw(camera.setZoom(0.1).centerOn(100, 40))
        scenery.draw(camera.setZoom(1).centerOn(-10_000, 0))
        scenery.draw(camera.centerOn(view.x + view.width / 2, view.y + view.height / 2))
        created(this.game)
      },
    },
  }))

  const picture = await new Promise(taken => game.renderer.snapshot(taken))
  game.loop.stop()
  return picture as HTMLImageElement
}

/** Draws a part of a map, and counts the pixels that differ from that part of a picture. */
async function differences(path: string, picture: string, renderer: 'plain' | 'CANVAS' | 'WEBGL', view: Area) {
  const map = await loadMap(path)
  const drawn = blank(view), expected = blank(view)

  if (renderer === 'plain') draw(drawn, map, view)
  else drawn.drawImage(await drawInPhaser(Phaser[renderer], map, view), 0, 0)
  expected.drawImage(await createImageBitmap(await (await fetch(picture)).blob()), -view.x, -view.y)

  const [got, want] = [drawn, expected].map(context => context.getImageData(0, 0, view.width, view.height).data)
  let count = 0
  for (let i = 0; i < got.length; i += 4) {
    if ([i, i + 1, i + 2].some(at => Math.abs(got[at] - want[at]) > 8)) count++
  }
  return count
}

Object.assign(window, { loadMap, walls, differences })
