package conform

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// verb is a kind of step. It has one of two functions: ask if the step has an outcome, and do otherwise.
type verb struct {
	args int // at least
	do   func(p *play, ctx context.Context, args []string) error
	ask  func(p *play, ctx context.Context, args []string) (request, error)
}

// verbs is the scenario language. README.md describes each.
var verbs = map[string]verb{
	"client connect":    {ask: (*play).connect},
	"client disconnect": {ask: plain("disconnect")},
	"client fail-login": {ask: plain("fail-login")},
	"client cancel":     {ask: plain("cancel")},
	"client open":       {args: 2, ask: zones("open")},
	"client alter":      {args: 2, ask: zones("alter")},
	"client follow":     {args: 2, ask: (*play).follow},
	"client close":      {args: 1, ask: (*play).closeInterest},
	"client set":        {args: 2, ask: (*play).clientSet},
	"client move":       {args: 2, ask: (*play).clientMove},
	"client send":       {args: 3, ask: withField("send")},
	"client call":       {args: 3, ask: withField("call")},
	"client allow":      {args: 2, ask: withField("allow")},
	"client predict":    {args: 1, ask: (*play).predict},
	"client input":      {args: 2, ask: (*play).input},
	"client shoot":      {args: 1, ask: (*play).shoot},

	"game create":    {args: 3, do: (*play).gameCreate},
	"game set":       {args: 2, do: withObject(gameSet)},
	"game unset":     {args: 2, do: withObject(gameUnset)},
	"game tick":      {args: 4, do: (*play).gameTick},
	"game swing":     {args: 2, do: (*play).gameSwing},
	"game budget":    {args: 1, do: (*play).gameBudget},
	"game count":     {args: 4, do: (*play).gameCount},
	"game move":      {args: 2, do: withObject(gameMove)},
	"game send":      {args: 3, do: withObject(gameSend)},
	"game call":      {args: 3, ask: (*play).gameCall},
	"game delete":    {args: 1, do: withObject(gameDelete)},
	"game give":      {args: 1, do: withObject(gameGive)},
	"game take":      {args: 1, do: withObject(gameTake)},
	"game hand-over": {args: 1, do: (*play).handOver},
	"game grant":     {args: 2, do: withObject(gameGrant)},
	"game open":      {args: 1, do: (*play).gameOpen},
	"game close":     {do: (*play).gameClose},
	"game eject":     {args: 2, do: (*play).gameEject},
	"game hold":      {do: withLogic((*logic).hold)},
	"game release":   {do: withLogic((*logic).release)},
	"game lock":      {do: withLogic((*logic).lock)},
	"game expect":    {args: 2, do: func(p *play, ctx context.Context, args []string) error { return p.expect(ctx, &p.server, args) }},
	"game has":       {args: 2, do: (*play).gameHas},

	"game database-errors": {do: withLogic((*logic).databaseErrors)},
	"game fail-logins":     {args: 1, do: (*play).gameFailLogins},

	"daemon restart": {do: (*play).restart},
	"daemon crash":   {do: (*play).crash},
	"daemon attract": {do: (*play).attract},
	"followed":       {do: (*play).followed},
	"link":           {args: 1, do: link(0)},
	"link2":          {args: 1, do: link(1)},

	"expect":   {args: 2, do: func(p *play, ctx context.Context, args []string) error { return p.expect(ctx, &p.client, args) }},
	"shows":    {args: 2, do: (*play).shows},
	"predicts": {args: 2, do: (*play).predicts},
	"frames":   {args: 2, do: (*play).frames},
	"refused":  {args: 1, do: (*play).refused},
	"rising":   {args: 2, do: (*play).rising},
	"swung":    {args: 1, do: (*play).swung},
	"offline":  {do: connection(true)},
	"online":   {do: connection(false)},
	"closed":   {do: (*play).expectClosed},
	"attempts": {args: 2, do: (*play).attempts},
	"dials":    {args: 2, do: (*play).dials},
	"rests":    {args: 1, do: (*play).rests},
	"finish":   {do: (*play).finish},
	"settle":   {do: (*play).settle},

	"valid":   {args: 2, do: (*play).valid},
	"invalid": {args: 2, do: (*play).invalid},
	"step":    {args: 4, do: (*play).gridStep},
	"smooth":  {args: 2, do: (*play).smooth},
	"small":   {args: 2, do: (*play).small},
	"walk":    {args: 2, do: (*play).walk},

	"playback": {args: 1, do: (*play).playback},
	"draws":    {do: (*play).draws},
	"trails":   {args: 1, do: (*play).trails},
	"keeps-up": {args: 1, do: (*play).keepsUp},
	"slows":    {args: 1, do: (*play).slows},
}

// location parses PARENT/ZONE.
func (p *play) location(word string) (do.Location, error) {
	name, zone, _ := strings.Cut(word, "/")
	parent, err := p.named(name)
	if err != nil {
		return do.Location{}, err
	}
	n, err := strconv.ParseUint(zone, 10, 32)
	return do.Location{Parent: parent.id, Zone: do.Zone(n)}, err
}

// expect takes the next entries of an object from a journal, and compares them with the arguments.
func (p *play) expect(ctx context.Context, j *journal, args []string) error {
	o, _ := p.named(args[0]) // "session" is no object
	for _, want := range args[1:] {
		if field, word, ok := strings.Cut(want, "="); ok {
			v, err := value(word)
			if err != nil {
				return err
			}
			want = o.entry(field, v)
		}
		got, err := p.next(ctx, j, args[0], want)
		if err != nil {
			return err
		}
		if err := differs("the next report", got, want); err != nil {
			return err
		}
	}
	return nil
}

// next waits for the next entry of an object.
func (p *play) next(ctx context.Context, j *journal, object, want string) (got string, err error) {
	err = p.eventually(ctx, func(context.Context) error {
		var ok bool
		if got, ok = j.take(object); !ok {
			return fmt.Errorf("%s was not reported", brief(want))
		}
		return nil
	})
	return got, err
}

// refused waits until the client has told the game that the server refused a write.
func (p *play) refused(ctx context.Context, args []string) error {
	got, err := p.next(ctx, &p.loose, "refused", "a refusal")
	if err != nil {
		return err
	}
	return differs("the code", got, args[0])
}

// rising checks that the reported values of a latest field have never gone down.
func (p *play) rising(_ context.Context, args []string) error {
	before := -1
	for {
		text, ok := p.loose.take(args[0] + "." + args[1])
		if !ok && before < 0 {
			return errors.New("no value was reported")
		} else if !ok {
			return nil
		}
		n, err := strconv.Atoi(text)
		if err != nil || n < before {
			return fmt.Errorf("%s was reported after %d", text, before)
		}
		before = n
	}
}

// connection waits until the client has told the game that it is offline, or online. On a slow machine a client may doubt a good
// connection for a moment, so that these reports are not counted.
func connection(offline bool) func(*play, context.Context, []string) error {
	return func(p *play, ctx context.Context, _ []string) error {
		return p.eventually(ctx, func(context.Context) error {
			p.mu.Lock()
			defer p.mu.Unlock()
			return differs("connected", strconv.FormatBool(!p.offline), strconv.FormatBool(!offline))
		})
	}
}

func (p *play) expectClosed(ctx context.Context, args []string) error {
	p.ended = true
	err := p.eventually(ctx, func(context.Context) error {
		if p.whyClosed() == nil {
			return errors.New("the client has not ended")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.whyClosed().matches(args)
}

// finish checks the outcomes of all started steps.
func (p *play) finish(ctx context.Context, _ []string) error {
	started := p.started
	p.started = nil
	for _, r := range started {
		if err := p.check(ctx, r); err != nil {
			return fmt.Errorf("%s of line %d: %w", r.step.verb, r.step.line, err)
		}
	}
	return nil
}

// settle waits until the view is the truth, and forgets all reports so far.
func (p *play) settle(ctx context.Context, _ []string) error {
	err := p.eventually(ctx, p.compare)
	p.client.drain()
	p.loose.drain()
	p.server.drain()
	return err
}

func (p *play) restart(ctx context.Context, args []string) error {
	if err := p.world.stop(); err != nil {
		return err
	}
	schema, heir := strings.CutSuffix(strings.Join(args, " "), "with-heir")
	schema, p.world.maps = strings.CutSuffix(schema, "with-maps")
	p.world.heir = heir || p.world.maps
	return p.world.start(ctx, strings.TrimSpace(schema))
}

func (p *play) crash(context.Context, []string) error {
	if !p.world.heir {
		return errors.New("the daemon has no heir")
	}
	p.world.daemon.Crash(0)
	return nil
}

func (p *play) attract(context.Context, []string) error {
	if !p.world.maps {
		return errors.New("the daemon was not restarted with-maps")
	}
	p.world.attracts.Store(new(p.world.repo.Channel()))
	return nil
}

func (p *play) followed(ctx context.Context, _ []string) error {
	return p.eventually(ctx, func(context.Context) error {
		if p.world.daemon.Followed() == 0 {
			return errors.New("the session has not moved, so the second address has had no Visit")
		}
		return nil
	})
}

// attempts waits for a time, and then checks how many connections the client keeps open to a silent link. The relay may see a new
// connection before the end of the one that it replaces, so the count has a moment to fall.
func (p *play) attempts(ctx context.Context, args []string) error {
	most, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	wait, err := time.ParseDuration(args[1])
	if err != nil {
		return err
	}
	r, open := p.world.relays[0], 0
	for range 100 {
		if !sleep.For(ctx, wait) {
			return ctx.Err()
		}
		if r.locked(func() { open = r.waiting }); open <= most {
			return nil
		}
		wait = 20 * time.Millisecond
	}
	return fmt.Errorf("%d attempts to connect are open, want at most %d", open, most)
}

// dials checks how many connections to a silent link the client uses within a time. If this process wakes up late, the
// limit grows in proportion.
func (p *play) dials(ctx context.Context, args []string) error {
	limit, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	wait, err := time.ParseDuration(args[1])
	if err != nil {
		return err
	}

	r, began, dials := p.world.relays[0], time.Now(), 0
	r.locked(func() { r.dials = 0 })
	if !sleep.For(ctx, wait) {
		return ctx.Err()
	}
	r.locked(func() { dials = r.dials })

	if float64(dials)*wait.Seconds() > float64(limit)*time.Since(began).Seconds() {
		return fmt.Errorf("%d attempts to connect within %v, want at most %d", dials, wait, limit)
	}
	return nil
}

// link changes the relay with that index.
func link(i int) func(*play, context.Context, []string) error {
	return func(p *play, ctx context.Context, args []string) error {
		r := p.world.relays[i]
		switch what := strings.Join(args, " "); what {
		case "cut":
			r.cut()
		case "mend":
			r.mend()
		case "hold up":
			r.Change(func(path *relay.Path) { path.ToServer = true })
		case "hold down":
			r.Change(func(path *relay.Path) { path.ToClient = true })
		case "block udp":
			r.locked(func() { r.blocked = true })
		case "lossy":
			r.locked(func() { r.lossy = true })
		case "silent":
			r.cut()
			r.Change(func(path *relay.Path) { path.Closed, r.silent = false, true })
		case "overtake":
			return p.eventually(ctx, func(context.Context) (err error) {
				r.Change(func(path *relay.Path) {
					if len(r.parked) == 0 {
						err = errors.New("no UDP packet is held")
						return
					}
					path.ToServer, path.ToClient = false, false
				})
				return err
			})
		default:
			var rate, lump int
			if _, err := fmt.Sscanf(what, "rate %d by %d", &rate, &lump); err == nil && rate > 0 && lump > 0 {
				r.locked(func() { r.rate, r.lump = rate, lump })
				return nil
			}
			name, word, _ := strings.Cut(what, " ")
			d, err := time.ParseDuration(word)
			if name != "delay" && name != "slow" || err != nil {
				return errors.New("want cut, mend, hold up, hold down, block udp, lossy, silent, overtake, " +
					"delay DURATION, slow DURATION or rate BYTES by BYTES")
			}
			r.Change(func(path *relay.Path) { *map[string]*time.Duration{"delay": &path.Delay, "slow": &r.slow}[name] = d })
		}
		return nil
	}
}
