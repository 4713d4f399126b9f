package chaos

import (
	"context"
	"math/rand/v2"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/uberdog/auth"
)

// Player is the player who logs in or acts.
type Player struct {
	// Name is "player1", "player2" and so on. It is the same in each session.
	Name string

	// Client is the present session.
	Client *client.Repository

	// Rand is for all random choices. With it, a double click sends the same request twice, and a seed can be replayed.
	Rand *rand.Rand

	user *user
}

// SignIn logs in as a guest of package accounts. The player gets the same account in each session.
func (p *Player) SignIn(ctx context.Context) error {
	door, err := client.UberDOG[auth.Auth](p.Client, auth.ID())
	if err != nil {
		return err
	}

	guest, err := door.Guest.Call(ctx, auth.Resumption{Secret: p.user.token})
	if err != nil {
		return err
	}
	p.user.token = guest.Token.Secret
	return nil
}

// Guest is the Login for a game that gives each guest an avatar of the class T. It calls [Player.SignIn], and waits
// for the avatar. If that has a location, the client follows it, which keeps its zone awake.
func Guest[T any](ctx context.Context, p *Player) (*T, error) {
	if err := p.SignIn(ctx); err != nil {
		return nil, err
	}
	me, err := client.AwaitOwn[T](ctx, p.Client)
	if err != nil {
		return nil, err
	}

	in, err := binding.Bind(me)
	if err == nil && !in.Object().Location().IsZero() {
		_, err = p.Client.Follow(in.Object(), 0)
	}
	return me, err
}

// Pick returns a copy of a random object of T's class or a subclass, whether the player sees it or not. If there is
// none, it returns a new T, whose ID is zero: a game has to refuse that, too.
func Pick[T any](p *Player) *T {
	choice := p.Rand.Float64()

	all := All[T](p.user.w.snapshot())
	if len(all) == 0 {
		return do.New[T]()
	}
	return all[int(choice*float64(len(all)))]
}

// Call makes a call and returns only its error, for an action that has no use for the answer.
func Call[Req, Res any](ctx context.Context, call *do.Call[Req, Res], request Req) error {
	_, err := call.Call(ctx, request)
	return err
}
