package conform

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// send sends the command of a step.
func (p *play) send(ctx context.Context, m message, r request) (_ request, err error) {
	r.answer, err = p.driver.ask(ctx, m)
	return r, err
}

// plain makes a step that sends a command without arguments.
func plain(command string) func(*play, context.Context, []string) (request, error) {
	return func(p *play, ctx context.Context, _ []string) (request, error) {
		return p.send(ctx, message{"do": command}, request{})
	}
}

func (p *play) connect(ctx context.Context, args []string) (request, error) {
	pin, addresses := p.world.daemon.Pin(), []string{p.world.relays[0].Addr()}
	m := message{"do": "connect", "addresses": addresses, "pin": hex.EncodeToString(pin[:]), "version": gameVersion, "login": true, "any": false}
	for _, option := range args {
		switch option {
		case "no-login":
			m["login"] = false
		case "any-carrier":
			m["any"] = true
		case "old-version":
			m["version"] = "0.9"
		case "two-addresses":
			m["addresses"] = append(addresses, p.world.relays[1].Addr())
		default:
			return request{}, fmt.Errorf("unknown option %q", option)
		}
	}
	return p.send(ctx, m, request{done: func() { p.playing = true }})
}

// zones makes a step that opens or alters an interest: NAME PARENT/ZONE,ZONE...
func zones(command string) func(*play, context.Context, []string) (request, error) {
	return func(p *play, ctx context.Context, args []string) (request, error) {
		in, err := p.parseInterest(args[1])
		if err != nil {
			return request{}, err
		}
		m := message{"do": command, "interest": args[0], "parent": in.parent, "zones": in.zones}
		return p.send(ctx, m, request{done: func() { p.interests[args[0]] = in }})
	}
}

func (p *play) parseInterest(word string) (interest, error) {
	name, list, _ := strings.Cut(word, "/")
	var in interest
	for zone := range strings.SplitSeq(list, ",") {
		l, err := p.location(name + "/" + zone)
		if err != nil {
			return in, err
		}
		in.parent, in.zones = l.Parent, append(in.zones, l.Zone)
	}
	return in, nil
}

// follow is NAME OBJECT [OUTER].
func (p *play) follow(ctx context.Context, args []string) (request, error) {
	o, err := p.named(args[1])
	in := interest{follows: o.id}
	if err == nil && len(args) > 2 {
		in.outer, err = strconv.Atoi(args[2])
	}
	if err != nil {
		return request{}, err
	}
	m := message{"do": "follow", "interest": args[0], "id": o.id, "outer": in.outer}
	return p.send(ctx, m, request{done: func() { p.interests[args[0]] = in }})
}

func (p *play) closeInterest(ctx context.Context, args []string) (request, error) {
	delete(p.interests, args[0]) // even if the command fails: the game does not want it any more
	return p.send(ctx, message{"do": "close", "interest": args[0]}, request{})
}

// clientSet is OBJECT Field=VALUE...
func (p *play) clientSet(ctx context.Context, args []string) (request, error) {
	return p.write(ctx, message{"do": "set"}, args[0], args[1:])
}

// clientMove is OBJECT PARENT/ZONE Field=VALUE...
func (p *play) clientMove(ctx context.Context, args []string) (request, error) {
	to, err := p.location(args[1])
	if err != nil {
		return request{}, err
	}
	return p.write(ctx, message{"do": "move", "parent": to.Parent, "zone": to.Zone}, args[0], args[2:])
}

func (p *play) write(ctx context.Context, m message, name string, words []string) (request, error) {
	o, err := p.named(name)
	if err != nil {
		return request{}, err
	}
	m["id"] = o.id
	if m["values"], err = assignments(words); err != nil {
		return request{}, err
	}
	return p.send(ctx, m, request{})
}

// withField makes a step of the form OBJECT Field [VALUE [TIMEOUT]].
func withField(command string) func(*play, context.Context, []string) (request, error) {
	return func(p *play, ctx context.Context, args []string) (request, error) {
		o, f, err := p.member(args[0], args[1])
		m := message{"do": command, "id": o.id, "field": args[1]}
		if err == nil && len(args) > 2 {
			m["value"], err = value(args[2])
		}
		if err == nil && len(args) > 3 {
			var timeout time.Duration
			timeout, err = time.ParseDuration(args[3])
			m["timeout"] = timeout.Milliseconds()
		}
		if err != nil {
			return request{}, err
		}
		return p.send(ctx, m, request{result: f.Reply})
	}
}

// member returns an object and one of its fields.
func (p *play) member(name, field string) (object, *do.Field, error) {
	o, err := p.named(name)
	if err != nil {
		return o, nil, err
	}
	f, err := o.field(field)
	return o, f, err
}

// predict is OBJECT [SENDRATE].
func (p *play) predict(ctx context.Context, args []string) (request, error) {
	o, err := p.named(args[0])
	if err != nil {
		return request{}, err
	}

	command := message{"do": "predict", "id": o.id}
	if len(args) > 1 {
		command["rate"] = json.Number(args[1])
	}
	return p.send(ctx, command, request{})
}

// input is OBJECT X...: one input for each X, all in the same frame.
func (p *play) input(ctx context.Context, args []string) (request, error) {
	o, err := p.named(args[0])
	if err != nil {
		return request{}, err
	}
	var inputs []message
	for _, word := range args[1:] {
		x, times, repeated := strings.Cut(word, "*")
		n := 1
		if repeated {
			if n, err = strconv.Atoi(times); err != nil {
				return request{}, err
			}
		}
		for range n {
			inputs = append(inputs, message{"X": json.Number(x)})
		}
	}
	return p.send(ctx, message{"do": "input", "id": o.id, "inputs": inputs}, request{})
}

// handOver is KART: another AI joins and takes it over. That one uses inputs in a TickEach.
func (p *play) handOver(ctx context.Context, args []string) error {
	o, err := p.named(args[0])
	r := do.NewRegistry()
	if err := errors.Join(err, r.Behave(func() *tickedKartAI { return new(tickedKartAI) })); err != nil {
		return err
	}
	w := &p.world
	repo, err := ai.Connect(ctx, ai.Config{Director: w.daemon.Director(), Registry: r, Log: slog.New(slog.DiscardHandler), Timeout: w.timeout, Keep: true})
	if err != nil {
		return err
	}
	w.run(repo)
	return repo.DoWait(ctx, func(ctx context.Context) error {
		ai.TickEach(repo, 50*time.Millisecond, tickKart)
		return repo.TakeOver(ctx, o.id)
	})
}

// predicts is OBJECT NAME=NUMBER...: it waits until the predictor has these members of the answer to "predicted".
func (p *play) predicts(ctx context.Context, args []string) error {
	return p.awaitPrediction(ctx, "predicted", args)
}

// frames is predicts for a game that goes on asking for due inputs, and gives none.
func (p *play) frames(ctx context.Context, args []string) error {
	return p.awaitPrediction(ctx, "frame", args)
}

func (p *play) awaitPrediction(ctx context.Context, command string, args []string) error {
	o, err := p.named(args[0])
	if err != nil {
		return err
	}
	return p.eventually(ctx, func(ctx context.Context) error {
		text, err := p.command(ctx, message{"do": command, "id": o.id})
		if err != nil {
			return err
		}
		var got map[string]float64
		if err := json.Unmarshal(text, &got); err != nil {
			return fmt.Errorf("predicted: %w", err)
		}
		for _, word := range args[1:] {
			name, want, _ := strings.Cut(word, "=")
			n, ok := got[name]
			if !ok {
				return fmt.Errorf("predicted: the answer has no %s", name)
			}
			bits := 64
			if name == "X" {
				bits = 32
			}
			if err := differs(name, strconv.FormatFloat(n, 'f', -1, bits), want); err != nil {
				return err
			}
		}
		return nil
	})
}
