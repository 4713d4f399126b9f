import { defineConfig, loadEnv, type Plugin } from 'vite'

/** Reloads the page when Tiled saves a map. otpd dev restarts the game with it meanwhile. */
const reloadMaps: Plugin = {
  name: 'reload-maps',
  handleHotUpdate({ file, server }) {
    if (file.includes('/web/public/')) server.ws.send({ type: 'full-reload' })
  },
}

export default defineConfig(({ mode }) => ({
  root: 'web',
  base: './', // the page also works below a path of a proxy
  plugins: [reloadMaps],
  build: {
    outDir: '../page',
    emptyOutDir: true,
    // Phaser and React get a file of their own, which players keep when you update the game.
    rolldownOptions: { output: { codeSplitting: { groups: [{ name: 'libraries', test: /node_modules/ }] } } },
    chunkSizeWarningLimit: 2000,
  },
  // otpd dev shows Vite's pages at its own port, where WebSockets belong to the game. Hot reloading uses Vite's port.
  server: { hmr: { clientPort: Number(loadEnv(mode, '.').VITE_PORT) || undefined } },
}))
