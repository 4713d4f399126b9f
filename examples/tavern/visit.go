package tavern

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// visit is one session of a bot. Its owner is the repository's loop.
type visit struct {
	// Set by Bot.visit, then read-only.
	b     *Bot
	r     *client.Repository
	again bool    // it has been here before in this run
	dice  *walker // its random numbers last from one session to the next

	result error // of the visit as a whole; read when the loop has ended
	walk   *walker
	avatar *AvatarCL
	calls  int       // in flight beside the walking
	inside *Tavern   // where it is now, nil on the street
	door   do.Zone   // of the street, outside of it
	drink  *site     // where it is going to, nil when it only walks
	out    time.Time // when it leaves the tavern
	end    time.Time // when it logs out, zero for never
}

// live plays the session. It is a handler that waits most of the time.
func (v *visit) live(ctx context.Context) error {
	v.result = v.play(ctx)
	if ctx.Err() == nil {
		v.r.Goodbye()
	}
	return nil
}

func (v *visit) play(ctx context.Context) error {
	if err := v.login(ctx); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	if err := v.enter(ctx); err != nil {
		return fmt.Errorf("enter: %w", err)
	}
	v.b.Stats.Logins.Add(1)
	if v.again {
		v.b.Stats.Relogins.Add(1)
	}
	v.b.setRepo(v.r, v.avatar.ID())
	if stay := v.b.cfg.Stay; stay > 0 {
		length := v.dice.between(stay/2, stay*3/2)
		if !v.again {
			// A crowd arrives all at once. Its first sessions end as if they had begun earlier, so that they do not end together.
			length = time.Duration(spread(v.b.cfg.Seed) * float64(stay*3/2))
		}
		v.end = time.Now().Add(length)
	}
	if err := v.stroll(ctx); err != nil {
		return err
	}
	return v.settle(ctx)
}

// login logs in, and makes the account if it does not exist.
func (v *visit) login(ctx context.Context) error {
	a, err := client.UberDOG[auth.Auth](v.r, auth.ID())
	if err != nil {
		return err
	}
	who := auth.Credentials{Name: v.b.cfg.Name, Password: v.b.cfg.Password}
	for {
		if err = v.identify(ctx, a, who); err == nil {
			v.b.known.Store(true)
			return nil
		}
		wait, again := auth.RetryAfter(err)
		if !again {
			return err
		}
		// The server said when to try again. The random part keeps bots from coming back together.
		if err := v.r.Sleep(ctx, v.dice.between(wait, 2*wait)); err != nil {
			return err
		}
	}
}

func (v *visit) identify(ctx context.Context, a *auth.Auth, who auth.Credentials) error {
	if !v.b.known.Load() {
		_, err := a.Register.Call(ctx, who)
		v.count(err, client.CodeUnique, client.CodeOverload, client.CodeRate, client.CodeNoAI)
		if !errors.Is(err, client.CodeUnique) {
			return err
		}
	}
	_, err := a.Login.Call(ctx, who)
	v.count(err, client.CodeOverload, client.CodeRate, client.CodeNoAI)
	return err
}

// count counts a call. The codes are those of expected refusals.
func (v *visit) count(err error, fine ...client.Code) {
	for _, c := range fine {
		if errors.Is(err, c) {
			v.b.Stats.CallsOK.Add(1)
			return
		}
	}
	switch {
	case err == nil:
		v.b.Stats.CallsOK.Add(1)
	case errors.Is(err, client.ErrClosed):
		// The bot was stopped during the call.
	default:
		v.b.Stats.CallsFail.Add(1)
		v.b.cfg.Log.Warn("bot: call", "name", v.b.cfg.Name, "err", err)
	}
}

// enter brings the avatar to the street and opens the bot's interests.
func (v *visit) enter(ctx context.Context) error {
	realm, err := client.UberDOG[Realm](v.r, RealmID())
	if err != nil {
		return err
	}
	at, err := realm.Enter.Call(ctx, Entrance{Name: v.b.cfg.Name})
	v.count(err)
	if err != nil {
		return err
	}
	v.b.hasGold(at.Gold, true)
	x, y := float64(at.Pos.X), float64(at.Pos.Y)
	v.walk = &walker{rng: v.dice.rng, x: x, y: y, tx: x, ty: y, speed: Speed}
	if err := v.embody(ctx); err != nil {
		return err
	}
	v.b.mugs.CompareAndSwap(0, int64(v.avatar.Mugs)+1)
	if err := v.price(); err != nil {
		return err
	}
	return v.look(ctx)
}

// look opens an interest that follows the avatar.
func (v *visit) look(ctx context.Context) error {
	v.b.Stats.InterestsOpened.Add(1)
	eyes, err := v.r.Follow(&v.avatar.Object, 0)
	if err == nil {
		err = eyes.Wait(ctx)
	}
	if err != nil {
		v.b.Stats.InterestsFailed.Add(1)
		return err
	}
	v.b.Stats.InterestsDone.Add(1)
	return nil
}

// embodyTime is how long the avatar may take to get from its State to here.
const embodyTime = 30 * time.Second

// embody waits for the avatar. The answer to Enter and the avatar come from two places.
func (v *visit) embody(ctx context.Context) (err error) {
	limited, cancel := context.WithTimeout(ctx, embodyTime)
	defer cancel()
	v.avatar, err = client.AwaitOwn[AvatarCL](limited, v.r)
	return err
}

// stroll walks at Hz steps a second until it is time to go, or Stop is called. A late step does not delay later ones, and
// its position has the time when it was due. So the measured latency is what a player would see.
func (v *visit) stroll(ctx context.Context) error {
	period := time.Second / time.Duration(v.b.cfg.Hz)
	// Bots that logged in together should not move at the same moments.
	for due := time.Now().Add(v.dice.between(0, period)); ; due = due.Add(period) {
		if late := time.Since(due); late > time.Second {
			due = due.Add(late.Truncate(period)) // this machine was suspended or overloaded
		}
		if err := v.r.Sleep(ctx, time.Until(due)); err != nil {
			return err
		}
		if v.b.stopped() || !v.end.IsZero() && due.After(v.end) {
			return nil
		}
		if err := v.step(period, due); err != nil {
			return err
		}
		v.observe()
	}
}

// observe takes a sample with each step.
func (v *visit) observe() {
	t := v.r.Traffic()
	v.b.Stats.traffic(t)
	v.b.Stats.ViewSum.Add(t.Entered - t.Left)
	v.b.Stats.ViewSeen.Add(1)
	if v.dice.chance(float64(v.b.cfg.Hz)) {
		if now, _, ok := v.r.Now(); ok {
			v.b.Stats.Clock.Add(time.Since(now).Abs())
		}
	}
}

// settleTime limits how long settle waits.
const settleTime = 30 * time.Second

// settle waits until no request is open. A bot that was stopped then stays silent until the session ends.
func (v *visit) settle(ctx context.Context) error {
	for end := time.Now().Add(settleTime); v.calls > 0 || pending(v.r.View()); {
		if time.Now().After(end) {
			return errors.New("a call or a write is not answered")
		}
		if err := v.r.Sleep(ctx, 2*time.Millisecond); err != nil {
			return err
		}
	}
	for v.b.stopped() {
		v.b.rest.Do(func() { close(v.b.resting) })
		v.observe()
		if err := v.r.Sleep(ctx, 50*time.Millisecond); err != nil {
			if errors.Is(err, client.ErrClosed) {
				return nil
			}
			return err
		}
	}
	return nil
}

// How often bots do what they do, in seconds between two times.
const (
	sayEvery   = 5.0
	buyEvery   = 4.0
	tradeEvery = 6.0
	drinkEvery = 2 // targets, of which one is a tavern
)

// step is what the bot does at one moment: it walks, and sometimes does something else.
func (v *visit) step(period time.Duration, due time.Time) error {
	hz := float64(v.b.cfg.Hz)
	if v.dice.chance(sayEvery * hz) {
		v.b.Stats.Says.Add(1)
		if err := v.avatar.Say.Send(words()[v.dice.rng.IntN(len(words()))]); err != nil {
			return err
		}
	}
	if v.dice.chance(buyEvery*hz) && v.calls == 0 {
		v.buy()
	}
	if v.dice.chance(tradeEvery*hz) && v.calls == 0 {
		v.trade()
	}
	if v.inside != nil {
		return v.sit(period, due)
	}
	return v.onStreet(period, due)
}

func words() []string {
	return []string{"cheers", "lovely weather", "another one", "have you seen the keg?", "to the street!"}
}

// onStreet walks on to a random place or to a tavern.
func (v *visit) onStreet(period time.Duration, due time.Time) error {
	if v.walk.step(period) {
		if v.drink != nil && v.avatar.Location().Zone == v.drink.zone {
			if entered, err := v.goIn(due); entered || err != nil {
				return err
			}
			v.drink = nil
		}
		switch {
		case v.drink != nil: // at the door, and not yet in its cell: this step moves it there
		case v.dice.chance(drinkEvery):
			s := nearestSite(v.walk.x, v.walk.y)
			v.drink = &s
			v.walk.head(s.door())
		default:
			v.walk.wander(v.walk.x, v.walk.y, 60)
		}
	}
	return v.tell(due)
}

// tell sends the avatar's position, and moves the avatar to another cell of the street if it has come there.
func (v *visit) tell(due time.Time) error {
	v.place(due)
	before := v.avatar.Location()
	err := v.r.Walk(&v.avatar.Object)
	if v.avatar.Location() != before {
		v.b.Stats.ZoneChanges.Add(1)
	}
	return err
}

// moveTo goes through a door. The position and the zone change in one bundle (rule 169).
func (v *visit) moveTo(to do.Location, due time.Time) error {
	v.place(due)
	v.b.Stats.ZoneChanges.Add(1)
	return v.avatar.Move(to)
}

func (v *visit) place(due time.Time) {
	v.b.Stats.Updates.Add(1)
	v.avatar.Pos = Vec2{X: float32(v.walk.x), Y: float32(v.walk.y), At: due.UnixMicro()}
}

// goIn enters the tavern at whose door the bot stands, if the bot sees one.
func (v *visit) goIn(due time.Time) (entered bool, err error) {
	for _, t := range client.FindAll[Tavern](v.r) {
		if t.Name != v.drink.name {
			continue
		}
		v.inside, v.door, v.drink = t, v.drink.zone, nil
		v.out = due.Add(v.dice.between(time.Second, 3*time.Second))
		v.b.Stats.Houses.Add(1)
		v.walk.x, v.walk.y = 0, 0
		v.walk.wander(0, 0, 4)
		return true, v.moveTo(InTavern(t.ID()), due)
	}
	return false, nil
}

// sit walks around in the tavern until it is time to leave.
func (v *visit) sit(period time.Duration, due time.Time) error {
	if due.Before(v.out) && !v.inside.ID().IsZero() {
		if v.walk.step(period / 4) {
			v.walk.wander(0, 0, 4)
		}
		return v.tell(due)
	}
	x, y := float64(v.inside.Pos.X), float64(v.inside.Pos.Y)
	v.inside = nil
	v.walk.x, v.walk.y = x, y
	v.walk.wander(x, y, 40)
	return v.moveTo(do.Location{Parent: StreetID(), Zone: v.door}, due)
}

// buy buys a drink, if there is gold for it. The bot walks on meanwhile.
func (v *visit) buy() {
	m := menu()
	what := m[v.dice.rng.IntN(len(m))]
	if v.avatar.Gold < what.gold {
		return
	}
	v.calls++
	err := v.r.Do(func(ctx context.Context) error {
		defer func() { v.calls-- }()
		r, err := v.avatar.Buy.Call(ctx, Order{Item: what.item})
		v.count(err)
		if err == nil {
			v.b.Stats.Buys.Add(1)
			v.b.spent.Add(r.Paid)
		} else if errors.Is(err, client.CodeUnknown) {
			v.b.maybe.Add(what.gold)
		}
		return nil
	})
	if err != nil {
		v.calls--
	}
}

// price posts the bot's price for a mug.
func (v *visit) price() error {
	v.avatar.Asks = int32(1 + v.dice.rng.IntN(20))
	return v.avatar.Save()
}

// trade buys a mug from a seller in view. The bot walks on meanwhile. The mug may be sold by then, or the seller gone.
func (v *visit) trade() {
	var sellers []*AvatarCL
	for _, a := range client.FindAll[AvatarCL](v.r) {
		if a != v.avatar && a.Asks > 0 && int64(a.Asks) <= v.avatar.Gold {
			sellers = append(sellers, a)
		}
	}
	if len(sellers) == 0 {
		return
	}
	seller := sellers[v.dice.rng.IntN(len(sellers))]
	offer := Offer{Seller: seller.ID(), Mugs: 1, Price: seller.Asks}
	v.calls++
	err := v.r.Do(func(ctx context.Context) error {
		defer func() { v.calls-- }()
		_, err := v.avatar.Trade.Call(ctx, offer)
		v.count(err, client.CodeNoObject, client.CodeConflict)
		if err == nil {
			v.b.Stats.Trades.Add(1)
		}
		return nil
	})
	if err != nil {
		v.calls--
	}
}

// walker moves on the ground from target to target. Its path depends only on its random numbers and its steps.
type walker struct {
	rng    *rand.Rand
	x, y   float64
	tx, ty float64
	speed  float64 // metres per second
}

// step walks for d, and reports whether the target is reached.
func (w *walker) step(d time.Duration) (arrived bool) {
	dx, dy := w.tx-w.x, w.ty-w.y
	left := math.Hypot(dx, dy)
	reach := w.speed * d.Seconds()
	if left <= reach {
		w.x, w.y = w.tx, w.ty
		return true
	}
	w.x += dx / left * reach
	w.y += dy / left * reach
	return false
}

// head makes (x, y) the target.
func (w *walker) head(x, y float64) { w.tx, w.ty = x, y }

// wander chooses a random target on the street, not far from (x, y).
func (w *walker) wander(x, y, reach float64) {
	const most = Bounds - 1
	w.head(
		min(max(x+(2*w.rng.Float64()-1)*reach, -most), most),
		min(max(y+(2*w.rng.Float64()-1)*reach, -most), most),
	)
}

// chance returns true once in n times.
func (w *walker) chance(n float64) bool { return w.rng.Float64()*n < 1 }

// between returns a random duration from a to b.
func (w *walker) between(a, b time.Duration) time.Duration {
	return a + time.Duration(w.rng.Float64()*float64(b-a))
}

// spread is a number from 0 to below 1. Those of consecutive seeds lie evenly, however many there are: it is the
// additive recurrence of the golden ratio.
func spread(seed uint64) float64 {
	return float64(seed*0x9e3779b97f4a7c15>>11) / (1 << 53)
}
