about: the game of world, with a bare client in TypeScript that Vite builds; needs Node.js
base: world
without: [page, types, jsconfig.json]
borrow:
  from: _common
  files: [page]
  replace:
    page/: web/
    ./otpd.js: "@otpd/client"
