about: a Tiled map with walls, monsters and fences to build, in Phaser with a React HUD; needs Node.js
base: vite
without: [web/main.ts, vite.config.js]
