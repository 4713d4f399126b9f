package conform

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// gameCreate is NAME Class PARENT/ZONE Field=VALUE... A name that is used again keeps its id.
func (p *play) gameCreate(ctx context.Context, args []string) error {
	o, err := p.named(args[0])
	if err != nil {
		o = p.name(args[0], args[1], newID())
	}
	c := creation{id: o.id, class: args[1]}
	if c.at, err = p.location(args[2]); err != nil {
		return err
	}
	if c.values, err = assignments(p.withIDs(args[3:])); err != nil {
		return err
	}
	p.world.created = append(p.world.created, c)
	return p.world.repo.DoWait(ctx, func(ctx context.Context) error { return p.world.create(ctx, c) })
}

var reference = regexp.MustCompile(`@\w+`)

// withIDs replaces @NAME in values by the id of that object.
func (p *play) withIDs(args []string) (all []string) {
	for _, arg := range args {
		all = append(all, reference.ReplaceAllStringFunc(arg, func(name string) string {
			if o, err := p.named(name[1:]); err == nil {
				return strconv.Quote(o.id.String())
			}
			return name
		}))
	}
	return all
}

// withObject makes a step that runs as a handler of the AI, with the object that its first argument names.
func withObject(f func(ctx context.Context, p *play, x any, args []string) error) func(*play, context.Context, []string) error {
	return func(p *play, ctx context.Context, args []string) error {
		o, err := p.named(args[0])
		if err != nil {
			return err
		}
		return p.world.change(ctx, o.id, func(ctx context.Context, x any) error { return f(ctx, p, x, args[1:]) })
	}
}

func withLogic(f func(*logic)) func(*play, context.Context, []string) error {
	return func(p *play, _ context.Context, _ []string) error {
		f(&p.world.logic)
		return nil
	}
}

func gameSet(_ context.Context, p *play, x any, args []string) error {
	values, err := assignments(p.withIDs(args))
	if err != nil {
		return err
	}
	return game.Set(x, values)
}

func gameUnset(_ context.Context, _ *play, x any, args []string) error {
	field, err := game.Pointer(x, args[0])
	if err != nil {
		return err
	}
	return game.Object(x).Unset(field)
}

// gameCount is OBJECT Field FROM TO: it sets each number in turn.
func (p *play) gameCount(ctx context.Context, args []string) error {
	from, err1 := strconv.Atoi(args[2])
	to, err2 := strconv.Atoi(args[3])
	err := errors.Join(err1, err2)
	for n := from; n <= to && err == nil; n++ {
		err = withObject(gameSet)(p, ctx, []string{args[0], fmt.Sprintf("%s=%d", args[1], n)})
	}
	return err
}

// gameTick is Field FROM TO OBJECT...: each tick of a game loop sets the next number in the first object, one more in the second, and so on.
func (p *play) gameTick(ctx context.Context, args []string) error {
	n, err1 := strconv.Atoi(args[1])
	to, err2 := strconv.Atoi(args[2])
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	return p.tick(ctx, 5*time.Millisecond, to-n+1, args[3:], func(tick, object int) string {
		return fmt.Sprintf("%s=%d", args[0], n+tick+object)
	})
}

// tick runs a game loop for some ticks. In each, assign returns Field=VALUE for each of the named objects.
func (p *play) tick(
	ctx context.Context, period time.Duration, ticks int, names []string, assign func(tick, object int) string,
) error {
	var ids []do.ID
	for _, name := range names {
		o, err := p.named(name)
		if err != nil {
			return err
		}
		ids = append(ids, o.id)
	}

	repo, ended := p.world.repo, make(chan error, 1)
	var loop *ai.Timer
	n := 0
	tick := func(ctx context.Context, _ time.Duration) (err error) {
		for i, id := range ids {
			x := p.world.objects[id]
			err = errors.Join(err, repo.Change(game.Object(x)), gameSet(ctx, p, x, []string{assign(n, i)}))
		}
		if n++; n >= ticks || err != nil {
			repo.Stop(loop)
			ended <- err
		}
		return nil
	}
	if err := repo.Do(func(context.Context) error { loop = repo.Tick(period, tick); return nil }); err != nil {
		return err
	}
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func gameMove(ctx context.Context, p *play, x any, args []string) error {
	to, err := p.location(args[0])
	if err != nil {
		return err
	}
	if err := gameSet(ctx, p, x, args[1:]); err != nil {
		return err
	}
	return game.Object(x).Move(to)
}

func gameSend(_ context.Context, p *play, x any, args []string) error {
	arg, err := value(args[1])
	if err != nil {
		return err
	}
	board, ok := x.(*boardUD)
	if !ok {
		return game.Send(x, args[0], arg)
	}
	var text string // an UberDOG has no audience of its own
	if err := json.Unmarshal(arg, &text); err != nil {
		return err
	}
	return board.News.SendTo(p.world.logic.player(), text)
}

// gameCall is OBJECT Call VALUE. When it returns, the call has left the AI.
func (p *play) gameCall(ctx context.Context, args []string) (request, error) {
	o, f, err := p.member(args[0], args[1])
	if err != nil {
		return request{}, err
	}
	arg, err := value(args[2])
	if err != nil {
		return request{}, err
	}
	answer := make(chan reply, 1)
	err = p.world.repo.Do(func(ctx context.Context) error {
		result, err := game.Call(ctx, p.world.objects[o.id], f.Name, arg)
		var r reply
		if err == nil {
			r.OK, err = json.Marshal(result)
		}
		if err != nil {
			r.Error = &failure{Text: err.Error()}
			if e, ok := errors.AsType[*ai.Error](err); ok {
				r.Error.Code = int(e.Code)
			}
		}
		answer <- r
		return nil
	})
	if err == nil {
		err = p.world.repo.DoWait(ctx, func(context.Context) error { return nil })
	}
	return request{answer: answer, result: f.Reply}, err
}

func gameDelete(_ context.Context, _ *play, x any, _ []string) error { return game.Object(x).Delete() }

func gameGive(ctx context.Context, p *play, x any, _ []string) error {
	return p.world.repo.SetOwner(ctx, game.Object(x).ID(), p.world.logic.player())
}

func gameTake(ctx context.Context, p *play, x any, _ []string) error {
	return p.world.repo.SetOwner(ctx, game.Object(x).ID(), p.world.repo.Channel())
}

func gameGrant(ctx context.Context, p *play, x any, args []string) error {
	o := game.Object(x)
	return p.world.session().Grant(ctx, o.ID(), o.Class(), args...)
}

// serverInterest is the name of the one interest that the game opens for the client. No scenario can give it to another one.
const serverInterest = ""

func (p *play) gameOpen(ctx context.Context, args []string) error {
	in, err := p.parseInterest(args[0])
	if err != nil {
		return err
	}
	p.interests[serverInterest] = in
	return p.world.repo.DoWait(ctx, func(ctx context.Context) error { return p.world.session().Interest(ctx, 1, in.parent, in.zones...) })
}

func (p *play) gameClose(ctx context.Context, _ []string) error {
	delete(p.interests, serverInterest)
	return p.world.repo.DoWait(ctx, func(ctx context.Context) error { return p.world.session().RemoveInterest(ctx, 1) })
}

// gameFailLogins is CODE..., where 23*50 repeats a code.
func (p *play) gameFailLogins(_ context.Context, args []string) error {
	var codes []ai.Code
	for _, arg := range args {
		number, times, _ := strings.Cut(arg, "*")
		code, err := strconv.ParseUint(number, 10, 16)
		if err != nil {
			return err
		}

		n, err := strconv.ParseUint(cmp.Or(times, "1"), 10, 16)
		if err != nil {
			return err
		}
		codes = append(codes, slices.Repeat([]ai.Code{ai.Code(code)}, int(n))...)
	}

	p.world.logic.failLogins(codes...)
	return nil
}

// gameEject is REASON "text".
func (p *play) gameEject(ctx context.Context, args []string) error {
	reason, err := strconv.ParseUint(args[0], 10, 16)
	if err != nil {
		return err
	}
	return p.world.repo.DoWait(ctx, func(context.Context) error {
		return p.world.session().Eject(wire.Reason(reason), strings.Trim(args[1], `"`))
	})
}

// gameHas waits until the state server has an object as the arguments describe it.
func (p *play) gameHas(ctx context.Context, args []string) error {
	return p.describes(ctx, args, func(ctx context.Context, id do.ID) (*state, error) {
		all, err := p.truth(ctx)
		return all[id], err
	})
}
