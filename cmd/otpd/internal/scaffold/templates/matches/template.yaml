about: ranked matches of two against two, with parties, a queue, bots, spectators and seasons
borrow:
  from: world
  files: [page/account.js]
  replace: {"'Avatar'": "'Player'"}
