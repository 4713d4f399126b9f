import { defineConfig } from 'vite'

export default defineConfig({
  root: 'web',
  build: { outDir: '../page', emptyOutDir: true, assetsDir: '' },
  // `otpd dev` shows Vite's pages at its own port, where WebSockets belong to the game. So hot reloading uses Vite's port.
  server: { hmr: { clientPort: Number(process.env.VITE_PORT) || undefined } },
})
