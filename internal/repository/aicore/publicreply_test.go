package aicore

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

func TestCallersAreToldTheGamesErrorsButNotOurs(t *testing.T) {
	save := fmt.Errorf("repository: save: do: Hero.Gold: %w", fields.ErrRange)
	refusal := func(code wire.Code, text string) error {
		return fmt.Errorf("repository: commit: %w", clusterError{code.Err(text)})
	}
	request := &url.Error{Op: "Post", URL: `https://oracle.example/?key="SECRET"`, Err: errors.New("no such host")}
	for _, c := range []struct {
		err       error
		code      wire.Code
		text      string
		concealed bool
	}{
		{errors.New("nothing to do: the shop is closed"), wire.CodeHandler, "nothing to do: the shop is closed", false},
		{fmt.Errorf("ai: %w", errors.New("no path")), wire.CodeHandler, "ai: no path", false},
		{fmt.Errorf("buy: %w", wire.CodeAway.Err("back at noon")), wire.CodeAway, "back at noon", false},
		{
			fmt.Errorf("repository: call Bank.Pay: %w", wire.CodeDenied.Err("too poor")), wire.CodeDenied, "too poor",
			false,
		},
		{refusal(wire.CodeUnique, "Hero.Name"), wire.CodeUnique, "Hero.Name", false},
		{refusal(wire.CodeAway, "dial tcp 192.0.2.1:5432"), wire.CodeAway, "", true},
		{save, wire.CodeHandler, "internal error", true},
		{errors.New("ai: store #5: Hero.Pin is unset"), wire.CodeHandler, "internal error", true},
		{fmt.Errorf("buy: %w", errors.New("do: Hero has no Pin")), wire.CodeHandler, "buy: internal error", true},
		{fmt.Errorf("ai: load #5: %w", repository.ErrSchema), wire.CodeHandler, "internal error", true},
		{fmt.Errorf("buy: %w, try again", save), wire.CodeHandler, "buy: internal error, try again", true},
		{errors.Join(errors.New("sold out"), save), wire.CodeHandler, "sold out\ninternal error", true},
		{fmt.Errorf("buy: %v", save), wire.CodeHandler, "buy: internal error", true},
		{wire.CodeDenied.Err(save.Error()), wire.CodeDenied, "internal error", true},
		{request, wire.CodeHandler, "internal error", true},
		{&url.Error{Op: "dial", URL: "SECRET", Err: io.EOF}, wire.CodeHandler, "internal error", true},
		{fmt.Errorf("a: %w", fmt.Errorf("[%w]", request)), wire.CodeHandler, "a: [internal error]", true},
		{errors.Join(request, errors.New("sold out")), wire.CodeHandler, "internal error\nsold out", true},
		{fmt.Errorf("ask (%v)", request), wire.CodeHandler, "ask (internal error", true},
		{fmt.Errorf("ask %q", request), wire.CodeHandler, `ask "internal error`, true},
		{wire.CodeDenied.Err("ask: " + request.Error()), wire.CodeDenied, "ask: internal error", true},
		{errors.New(`Get "wood": https://a.example/`), wire.CodeHandler, `Get "wood": https://a.example/`, false},
	} {
		r, concealed := PublicReply(&Incoming{}, c.err)
		require.Equal(t, wire.CallReply{Code: c.code, Text: c.text}, r, c.err)
		require.Equal(t, c.concealed, concealed, c.err)
	}
}

func TestOnlyAProcessGetsTheDetails(t *testing.T) {
	first, _ := PublicReply(&Incoming{Caller: do.Channel{Kind: do.KindAI}}, errors.New("buy: dial tcp 192.0.2.1:80"))
	require.Equal(t, "buy: internal error", first.Text)

	passedOn := fmt.Errorf("relay: %w", ReplyError(&first))
	for kind, told := range map[do.Kind]bool{do.KindAI: true, do.KindSession: false} {
		r, _ := PublicReply(&Incoming{Caller: do.Channel{Kind: kind}}, passedOn)
		require.Equal(t, "buy: internal error", r.Text)
		require.Equal(t, told, strings.Contains(r.Details(), "192.0.2.1:80"))
		require.Equal(t, told, r.Result != nil)
	}
}
