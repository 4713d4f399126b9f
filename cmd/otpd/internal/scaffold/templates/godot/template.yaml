about: the village of phaser, with a client in Godot 4
base: world
without: [chaos_test.go, page, types, jsconfig.json]
borrow:
  from: phaser
  files: [deployed.dc, game.go, game_test.go, main.go, slime.go, world.go, web/public]
  replace:
    web/public: godot
    web/main.tsx: godot/world.tscn
    web/rules.ts: godot/rules.gd
    web/rules.test.ts: godot/rules_test.gd
    TestPagePredicts: TestGodotPredicts
    until you have run npm install: if Godot is not found
