package main

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Slime is a creature. The further from the village, the larger.
type Slime struct {
	do.Object
	Pos  Spot  `do:"required,broadcast,position,latest"`
	Size int32 `do:"required,broadcast"`
	HP   int32 `do:"required,broadcast"`
}

type SlimeAI struct {
	Slime
	past    ai.History[Spot]
	heading float64
	bit     time.Time
}

// village is the radius around the middle of the land in which heroes are safe.
const village = 7

func (g *game) spawn(at do.Location, pos Spot, size int32) error {
	s := do.New[SlimeAI]()
	s.Pos, s.Size, s.HP, s.heading = Spot{pos.X, pos.Y, g.repo.Now()}, size, 20*size*size, g.angle()
	return g.repo.Create(s, at)
}

func (g *game) angle() float64 { return g.rand.Float64() * 2 * math.Pi }

// spawnSlimes replaces the slimes that were killed, a few at a time.
func (g *game) spawnSlimes(context.Context) (err error) {
	if ai.Find[Land](g.repo, landID()) == nil {
		return nil
	}
	for range (g.slimes - len(ai.In[SlimeAI](g.repo, landID())) + 9) / 10 {
		far := 10 + 28*g.rand.Float64()
		pos := Spot{}.toward(g.angle(), far)
		err = errors.Join(err, g.spawn(onLand(pos), pos, int32(far/11.5+0.2)))
	}
	return err
}

// rest is a game loop, as think is. It is no transaction: a player who logs out meanwhile undoes nothing for the others.
func rest(_ context.Context, h *HeroAI, _ time.Duration) error {
	if h.safe() {
		h.HP = min(h.HP+1, maxHP)
	}
	return nil
}

func (h *HeroAI) safe() bool { return !h.Body.Inside && distance(h.spot(), Spot{}) < village }

// think lets a slime wander, or chase and bite the nearest hero.
func (g *game) think(_ context.Context, s *SlimeAI, dt time.Duration) (err error) {
	now, speed, seconds := g.repo.Now(), 1.0, min(dt.Seconds(), 0.3)
	s.heading += g.rand.NormFloat64() * 0.2
	if near := ai.Near[HeroAI](g.repo, &s.Object, 7); len(near) > 0 && !near[0].safe() {
		h := near[0]
		s.heading, speed = math.Atan2(h.Body.Y-s.Pos.Y, h.Body.X-s.Pos.X), 3.2
		if distance(s.Pos, h.spot()) < 0.7+0.25*float64(s.Size) {
			if speed = 0; now.Sub(s.bit) >= time.Second {
				s.bit, err = now, h.hurt(5*s.Size)
			}
		}
	}
	next := s.Pos.toward(s.heading, speed*seconds)
	inner, wall := float64(village), 39.0
	if s.Location().Parent != landID() {
		inner, wall = 0, 11
	}
	if distance(next, Spot{}) < inner || max(math.Abs(next.X), math.Abs(next.Y)) > wall {
		next, s.heading = s.Pos, g.angle()
	}
	s.Pos, s.Pos.At = next, now
	s.past.Add(now, s.Pos)
	return errors.Join(err, g.repo.Walk(&s.Object))
}
