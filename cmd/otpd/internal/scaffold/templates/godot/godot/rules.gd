class_name Rules
extends RefCounted
## What the client shares with game.go and slime.go. Change both sides together. Lengths are in tiles.

const STRIDE = 0.15
const DIAGONAL_STRIDE = 0.11
const HALF_WIDTH = 0.3
const FULL_HEALTH = 5
const FIRST_WOOD = 5
const HOP_TIME = 0.5


## Applies one input, exactly as the server will. A Vector2 would round the numbers to 32 bits.
static func step(body: Game.AvatarBody, stick: Game.AvatarStickInputsItem, walls: OtpdTiles) -> Game.AvatarBody:
	var length := DIAGONAL_STRIDE if stick.x and stick.y else STRIDE
	var to := walls.slide(body.x, body.y, stick.x * length, stick.y * length, HALF_WIDTH)
	body.x = to.x
	body.y = to.y
	return body


## Returns the first tile in a direction that an avatar does not touch.
static func tile_ahead(body: Game.AvatarBody, facing: Vector2) -> Vector2i:
	return Vector2i((Vector2(body.x, body.y) + facing * (1 + HALF_WIDTH)).floor())
