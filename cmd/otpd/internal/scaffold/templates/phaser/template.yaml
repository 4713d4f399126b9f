about: a Tiled map with walls, monsters and fences to build, in Phaser with a React HUD; needs Node.js
base: vite
without: [chaos_test.go, web/main.ts, vite.config.js]
