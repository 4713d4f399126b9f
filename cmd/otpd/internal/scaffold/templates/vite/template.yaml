about: the game of world, with a client in TypeScript that Vite builds; needs Node.js
base: world
without: [page/main.js, jsconfig.json]
