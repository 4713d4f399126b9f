package main

import (
	"errors"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
)

const maxHP, reach = 100, 9.0 // reach is that of a shot, in metres

// shoot hits the first target in a direction. Targets count where they were on the shooter's screen, at the time seen.
func (h *HeroAI) shoot(aim float64, seen time.Time) error {
	repo, from, length := h.game.repo, h.spot(), reach
	var hit func() error
	try := func(past *ai.History[Spot], radius float64, effect func() error) {
		then, ok := past.At(seen, repo.Now())
		along := (then.X-from.X)*math.Cos(aim) + (then.Y-from.Y)*math.Sin(aim)
		if ok && along > -radius && along < length && distance(then, from.toward(aim, along)) < radius {
			length, hit = max(along, 0), effect
		}
	}
	for _, s := range ai.Near[SlimeAI](repo, &h.Object, reach+2) { // it may have moved away since
		try(&s.past, 0.4+0.25*float64(s.Size), func() error { return h.wound(s) })
	}
	if foe := ai.Find[HeroAI](repo, h.Opponent); foe != nil {
		try(&foe.past, 0.6, func() error { return foe.hurt(10) })
	}
	if err := h.Shot.Send(from.toward(aim, length)); err != nil || hit == nil {
		return err
	}
	return hit()
}

// wound damages a slime. Its death, the loot and the experience are one transaction, so none of them happens twice.
func (h *HeroAI) wound(s *SlimeAI) error {
	level := 1 + int32(math.Sqrt(float64(h.XP)/20))
	if s.HP -= 8 + 2*level; s.HP > 0 {
		return nil
	}
	for _, member := range h.party() {
		if member.Location().Parent == h.Location().Parent && distance(member.spot(), s.Pos) < 20 {
			member.XP += 5 * s.Size * s.Size
		}
	}
	return errors.Join(h.game.drop(s), s.Delete())
}

// hurt damages a hero. One who falls wakes up in the village.
func (h *HeroAI) hurt(damage int32) error {
	if h.HP -= damage; h.HP > 0 {
		return nil
	}
	h.HP = maxHP / 2
	return h.goHome()
}

func (h *HeroAI) goHome() error {
	home := Spot{}.toward(h.game.angle(), 2.5)
	return errors.Join(h.loseDuel(), h.teleport(onLand(home), home.X, home.Y))
}
