package walls

import "github.com/otpd/otpd/tiles"

// Engine stands in for a physics engine. Like a real one, it keeps bodies of its own, which otpd can neither undo nor
// store. They move at their speeds, and never collide.
type Engine struct{ bodies map[*RigidBody]bool }

type RigidBody struct{ pos, speed tiles.Point }

func NewEngine() *Engine { return &Engine{map[*RigidBody]bool{}} }

func (e *Engine) Add() *RigidBody {
	b := new(RigidBody)
	e.bodies[b] = true
	return b
}

func (e *Engine) Remove(b *RigidBody) { delete(e.bodies, b) }
func (e *Engine) Len() int            { return len(e.bodies) }

func (e *Engine) Step(seconds float64) {
	for b := range e.bodies {
		b.pos.X += b.speed.X * seconds
		b.pos.Y += b.speed.Y * seconds
	}
}

func (b *RigidBody) Set(x, y, vx, vy float64) {
	b.pos = tiles.Point{X: x, Y: y}
	b.speed = tiles.Point{X: vx, Y: vy}
}

func (b *RigidBody) Get() (x, y, vx, vy float64) { return b.pos.X, b.pos.Y, b.speed.X, b.speed.Y }
