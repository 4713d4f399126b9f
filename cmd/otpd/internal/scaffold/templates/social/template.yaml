about: a town to meet in, with houses, friends, chat, clans, reports and a shop from a spreadsheet
borrow:
  from: phaser
  files: [web/public/sprites.png, web/public/maps/tiles.png]
  replace:
    web/public/sprites.png: page/people.png
    web/public/maps/tiles.png: page/village.png
