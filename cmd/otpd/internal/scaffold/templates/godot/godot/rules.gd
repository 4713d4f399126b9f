extends RefCounted
## What the client shares with game.go. Change both together: go test compares them.

const SPEED = 6.0
const EDGE = 20.0


## Applies one input, exactly as the server will.
static func step(body: Game.AvatarBody, stick: Game.AvatarStickInputsItem) -> Game.AvatarBody:
	body.x = clampf(body.x + stick.x * SPEED / 30, -EDGE, EDGE)
	body.y = clampf(body.y + stick.y * SPEED / 30, -EDGE, EDGE)
	return body
