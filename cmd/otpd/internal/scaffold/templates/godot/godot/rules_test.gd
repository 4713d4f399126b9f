extends RefCounted
## game_test.go runs this step on random inputs, and compares it with the server's.


## Every tile is a wall, except for the open ones.
static func step(body: Game.AvatarBody, stick: Game.AvatarStickInputsItem, open: Array) -> Game.AvatarBody:
	var blocks := func(x: int, y: int) -> bool: return {"X": float(x), "Y": float(y)} not in open
	return Rules.step(body, stick, OtpdTiles.new(blocks))
