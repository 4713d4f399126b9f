package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
)

// The game has one player with a name.
const (
	name     = "anna"
	password = "correct horse"
)

// player is one session.
type player struct {
	auth   *auth.Auth
	logins *auth.Logins
	market *Market
}

// play takes some steps, and prints a line with the result of each. It stops at the first that fails.
func play(addr, pin string, steps []string) error {
	sum, err := hex.DecodeString(pin)
	if err != nil || len(sum) != 32 {
		return errors.New("the pin is not 32 bytes in hex")
	}

	registry := do.NewRegistry()
	if err := register(registry); err != nil {
		return err
	}

	ctx := context.Background()
	c, err := client.Dial(ctx, addr, client.Config{Registry: registry, TLS: client.Pinned([32]byte(sum))})
	if err != nil {
		return err
	}

	var failed error
	err = c.Do(func(ctx context.Context) error {
		failed = takeSteps(ctx, c, steps)
		c.Goodbye()
		return nil
	})
	if err != nil {
		return err
	}

	err = c.Run(ctx)
	return errors.Join(failed, err)
}

func takeSteps(ctx context.Context, c *client.Repository, steps []string) (err error) {
	var p player
	if p.auth, err = client.UberDOG[auth.Auth](c, auth.ID()); err != nil {
		return err
	}
	if p.logins, err = client.UberDOG[auth.Logins](c, auth.LoginsID()); err != nil {
		return err
	}
	if p.market, err = client.UberDOG[Market](c, marketID()); err != nil {
		return err
	}

	for _, step := range steps {
		verb, arg, _ := strings.Cut(step, "=")
		result, err := p.step(ctx, verb, arg)
		if err != nil {
			return fmt.Errorf("%s: %w", verb, err)
		}
		fmt.Println(result)
	}
	return nil
}

// step makes one call. On the command line it is VERB or VERB=ARGUMENT.
func (p *player) step(ctx context.Context, verb, arg string) (any, error) {
	ticket := auth.Ticket{Issuer: "steam", Text: arg}
	zone, _ := strconv.ParseUint(arg, 10, 32) // 0 in the steps that take no zone

	switch verb {
	case "signup":
		return nameOf(p.auth.SignUp.Call(ctx, auth.Login{Name: name, Password: password}))
	case "signin":
		return nameOf(p.auth.SignIn.Call(ctx, auth.Login{Name: name, Password: arg}))
	case "enter":
		return nameOf(p.auth.Enter.Call(ctx, ticket))
	case "resume":
		return nameOf(p.auth.Resume.Call(ctx, auth.Resumption{Secret: arg}))
	case "token":
		token, err := p.auth.Token.Call(ctx, auth.TokenRequest{Device: "phone"})
		return token.Secret, err
	case "link":
		list, err := p.logins.Link.Call(ctx, auth.LinkRequest{Ticket: ticket, Password: password})
		return len(list.External), err
	case "unlink":
		request := auth.UnlinkRequest{Issuer: ticket.Issuer, Subject: arg, Password: password}
		list, err := p.logins.Unlink.Call(ctx, request)
		return len(list.External), err
	case "reset":
		return p.logins.ResetPassword.Call(ctx, auth.PasswordReset{Name: name, Code: arg, Password: "battery staple"})
	case "walk":
		return p.market.Walk.Call(ctx, uint32(zone))
	case "settle":
		return p.market.Settle.Call(ctx, uint32(zone))
	case "order":
		return p.market.Order.Call(ctx, arg)
	case "shout":
		return p.market.Shout.Call(ctx, arg)
	case "open":
		return p.market.Open.Call(ctx, struct{}{})
	}
	return nil, errors.New("no such step")
}

func nameOf(who auth.Identity, err error) (string, error) { return who.Name, err }
