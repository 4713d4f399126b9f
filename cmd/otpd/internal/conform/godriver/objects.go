package godriver

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
)

// reporter tells the suite what happens to one object.
type reporter struct {
	d *driver
	x any // the behaviour that embeds it
}

func (r *reporter) saw(what, field string, value any) {
	r.d.say(message{"saw": what, "id": game.Object(r.x).ID(), "field": field, "value": value})
}

func (r *reporter) changed(field string)  { r.saw("field", field, game.Get(r.x, field)) }
func (r *reporter) bind(d *driver, x any) { r.d, r.x = d, x }

func (r *reporter) OnGenerate() { r.saw("enter", "", nil) }
func (r *reporter) OnDisable()  { r.saw("leave", "", nil) }
func (r *reporter) OnDelete()   { r.saw("delete", "", nil) }

type avatar struct {
	game.Avatar
	reporter
}

func (a *avatar) OnName(string)         { a.changed("Name") }
func (a *avatar) OnMood(string)         { a.changed("Mood") }
func (a *avatar) OnLevel(int32)         { a.changed("Level") }
func (a *avatar) OnMotto(string)        { a.changed("Motto") }
func (a *avatar) OnGold(int64)          { a.changed("Gold") }
func (a *avatar) OnSay(text string)     { a.saw("event", "Say", text) }
func (a *avatar) OnWhisper(text string) { a.saw("event", "Whisper", text) }

func (a *avatar) OnAsk(text string) (string, error) {
	a.saw("event", "Ask", text)
	if text == "fail" {
		return "", errors.New("the player says no")
	}
	return text + "!", nil
}

// ringer has the handlers that bells and gongs share.
type ringer struct{ reporter }

func (b *ringer) OnRings(int32)      { b.changed("Rings") }
func (b *ringer) OnNote(string)      { b.changed("Note") }
func (b *ringer) OnHeight(int32)     { b.changed("Height") }
func (b *ringer) OnPitch(int32)      { b.changed("Pitch") }
func (b *ringer) OnVolume(int32)     { b.changed("Volume") }
func (b *ringer) OnSwing(int32)      { b.changed("Swing") }
func (b *ringer) OnRing(text string) { b.saw("event", "Ring", text) }

type bell struct {
	game.Bell
	ringer
}

type gong struct {
	game.Gong
	ringer
}

func (g *gong) OnSize(int32) { g.changed("Size") }

type chest struct {
	game.Chest
	d *driver
}

func (c *chest) bind(d *driver, _ any) { c.d = d }

func (c *chest) OnItemsEntry(e do.EntryChange[string, int32]) { sawEntry(c, "Items", e) }
func (c *chest) OnLogEntry(e do.EntryChange[int, string])     { sawEntry(c, "Log", e) }
func (c *chest) OnSlotsEntry(e do.EntryChange[int, string])   { sawEntry(c, "Slots", e) }
func (c *chest) OnNotesEntry(e do.EntryChange[string, int32]) { sawEntry(c, "Notes", e) }

func sawEntry[K comparable, V any](c *chest, field string, e do.EntryChange[K, V]) {
	m := message{"saw": "entry", "id": c.ID(), "field": field, "key": e.Key}
	if !e.Added {
		m["old"] = e.Old
	}
	if !e.Removed {
		m["value"] = e.New
	}
	c.d.say(m)
}

type board struct {
	game.Board
	reporter
}

func (b *board) OnNews(text string) { b.saw("event", "News", text) }

func behave[T any, P interface {
	*T
	bind(*driver, any)
}](d *driver, r *do.Registry) error {
	return r.Behave(func() *T {
		x := new(T)
		P(x).bind(d, x)
		return x
	})
}

func (d *driver) registry() (*do.Registry, error) {
	r, err := game.Registry()
	err = errors.Join(err, behave[archer](d, r))
	return r, errors.Join(err, behave[avatar](d, r), behave[bell](d, r), behave[gong](d, r), behave[board](d, r), behave[chest](d, r))
}

// objects returns all objects that the client has.
func objects(r *client.Repository) map[do.ID]any {
	all := map[do.ID]any{}
	for _, add := range []func(*client.Repository, map[do.ID]any){
		collect[game.Land], collect[game.Street], collect[game.House], collect[game.Avatar], collect[game.Lamp], collect[game.Sample],
		collect[game.Chest], collect[game.Crate], collect[game.Kart], collect[game.Dungeon], collect[game.Hero],
		collect[game.Walker], collect[game.Plaza], collect[game.Thief], collect[game.Guard],
		collect[game.Archer], collect[game.Arrow],
		collect[game.Bell], collect[game.Gong], // a gong is found as a bell first
	} {
		add(r, all)
	}
	return all
}

func collect[T any](r *client.Repository, all map[do.ID]any) {
	for _, x := range client.FindAll[T](r) {
		all[game.Object(x).ID()] = x
	}
}

func find(r *client.Repository, id do.ID) (any, error) {
	switch id {
	case game.GateID():
		return client.UberDOG[game.Gate](r, id)
	case game.BoardID():
		return client.UberDOG[game.Board](r, id)
	}
	if x, ok := objects(r)[id]; ok {
		return x, nil
	}
	return nil, fmt.Errorf("%s is not here", id)
}

func view(r *client.Repository) (all []message) {
	for id, x := range objects(r) {
		o, values := game.Object(x), message{}
		for _, f := range o.Class().Stored() {
			if v := game.Get(x, f.Name); v != nil {
				values[f.Name] = v
			}
		}
		all = append(all, message{
			"id": id, "class": o.Class().Name(), "parent": o.Location().Parent, "zone": o.Location().Zone, "owned": r.Owned(o), "values": values,
		})
	}
	return all
}

// predictor is the predictor of a kart, and how often it was corrected.
type predictor struct {
	*client.Predictor[game.Ride, game.Pedal]
	kart        *game.Kart
	corrections int
}

// predict carries out the commands about inputs.
func (d *driver) predict(r *client.Repository, c command) (_ any, err error) {
	if c.Do == "predict" {
		p := &predictor{kart: client.Find[game.Kart](r, c.ID)}
		if p.kart == nil {
			return nil, fmt.Errorf("%s is not here", c.ID)
		}
		if p.Predictor, err = client.Predict(r, &p.kart.Pedal, game.Drive); err != nil {
			return nil, err
		}
		p.SendRate = c.Rate
		p.Corrected, d.predictor = func(_, _ game.Ride) { p.corrections++ }, p
		return nil, nil
	}
	p := d.predictor
	if p == nil {
		return nil, errors.New("nothing is predicted")
	}
	if c.Do == "frame" {
		p.Due()
	}
	if c.Do == "due" {
		due := p.Due()
		for range due {
			err = errors.Join(err, p.Input(game.Pedal{}))
		}
		return due, err
	}
	for _, in := range c.Inputs {
		if err = p.Input(in); err != nil {
			break
		}
	}
	x := p.Value().X
	return message{"X": x, "used": p.kart.Ride.Input, "corrections": p.corrections}, err
}
