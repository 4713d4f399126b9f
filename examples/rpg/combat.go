package main

import (
	"math"
	"time"

	"github.com/otpd/otpd/ai"
)

const (
	maxHP      = 100
	reach      = 9.0 // of a shot, in metres
	heroRadius = 0.6
	maxRadius  = 1.4 // of the largest slime
)

// shot is the line along which a hero has fired.
type shot struct {
	from   Spot
	aim    float64 // in radians
	length float64
}

// meets reports whether the shot passes through a circle, and after what distance.
func (s shot) meets(centre Spot, radius float64) (float64, bool) {
	along := (centre.X-s.from.X)*math.Cos(s.aim) + (centre.Y-s.from.Y)*math.Sin(s.aim)
	if along <= -radius || along >= s.length {
		return 0, false
	}
	return max(along, 0), distance(centre, s.from.toward(s.aim, along)) < radius
}

// shoot hits the first target in a direction. Targets count where they were on the shooter's screen, at the time seen.
func (h *HeroAI) shoot(aim float64, seen time.Time) error {
	repo, from := h.game.repo, h.spot()
	line := shot{from: from, aim: aim, length: reach}

	// Each hit shortens the line, so the last target that it meets is the nearest.
	var hit func() error
	for _, slime := range ai.NearAt[SlimeAI](repo, h.Location(), from.X, from.Y, reach+maxRadius, seen) {
		if length, ok := line.meets(Spot{X: slime.X, Y: slime.Y}, slime.Object.radius()); ok {
			line.length = length
			hit = func() error { return h.wound(slime.Object) }
		}
	}
	for _, hero := range ai.NearAt[HeroAI](repo, h.Location(), from.X, from.Y, reach+heroRadius, seen) {
		if length, ok := line.meets(Spot{X: hero.X, Y: hero.Y}, heroRadius); ok && hero.Object.ID() == h.Opponent {
			line.length = length
			hit = func() error { return hero.Object.hurt(10) }
		}
	}

	if err := h.Shot.Send(line.from.toward(aim, line.length)); err != nil {
		return err
	}
	if hit == nil {
		return nil
	}
	return hit()
}

// wound damages a slime. Its death, the loot and the experience are one transaction, so none of them happens twice.
func (h *HeroAI) wound(s *SlimeAI) error {
	level := 1 + int32(math.Sqrt(float64(h.XP)/20))
	s.HP -= 8 + 2*level
	if s.HP > 0 {
		return nil
	}

	for _, member := range h.party() {
		if member.Location().Parent == h.Location().Parent && distance(member.spot(), s.Pos) < 20 {
			member.XP += 5 * s.Size * s.Size
		}
	}
	if err := h.game.drop(s); err != nil {
		return err
	}
	return s.Delete()
}

// hurt damages a hero. One who falls wakes up in the village.
func (h *HeroAI) hurt(damage int32) error {
	h.HP -= damage
	if h.HP > 0 {
		return nil
	}

	h.HP = maxHP / 2
	return h.goHome()
}

// goHome returns the hero to the village. One who leaves a duel loses it.
func (h *HeroAI) goHome() error {
	home := Spot{}.toward(h.game.angle(), 2.5)
	if err := h.loseDuel(); err != nil {
		return err
	}
	return h.teleport(onLand(home), home.X, home.Y)
}
