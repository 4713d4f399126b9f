package client_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/wire"
)

func TestPlayersReadOnlyWhatWasWrittenForThem(t *testing.T) {
	const detail = "Player.Join of session 00001a2e"
	lost := &client.EjectError{Reason: wire.ReasonNoSession, Text: detail}

	for _, c := range []struct {
		err  error
		want string
	}{
		{nil, "^$"},
		{&client.EjectError{Reason: wire.ReasonLoggedInElsewhere}, "^You are playing in another window"},
		{lost, "^The connection to the server was interrupted.$"},
		{&client.EjectError{Reason: wire.ReasonKicked}, "^You were removed"},
		{&client.EjectError{Reason: wire.ReasonKicked, Text: "be nice"}, "^be nice$"},
		{&client.EjectError{Reason: wire.ReasonGameLast, Text: "game over"}, "^game over$"},
		{&client.EjectError{Reason: 1000, Text: detail}, `\(reason 1000\).$`},
		{errors.Join(wire.CodeUnknown, lost), "may not have worked.$"},
		{fmt.Errorf("call: %w", wire.CodeHandler.Err("too poor")), "^too poor$"},
		{wire.CodeDenied.Err("you are muted: spam"), "^you are muted: spam$"},
		{wire.CodeDenied.Err(detail), "^That is not possible"},
		{wire.CodeRate.Err(detail), "^That was too fast"},
		{wire.CodeNoAI.Err(detail), "^The server cannot do that right now"},
		{io.EOF, "^The connection to the server is lost.$"},
	} {
		require.Regexp(t, c.want, client.ForPlayer(c.err), "%v", c.err)
	}
}

func TestAllClientsHaveTheSentencesOfTheReasons(t *testing.T) {
	want := map[string]string{}
	for _, r := range wire.Reasons() {
		want[strconv.Itoa(int(r.Reason))] = r.Sentence
	}

	row := regexp.MustCompile(`(?m)^\s+([1-9]\d*)(?::| =>) ["'](.*)["'],\r?$`)
	for _, file := range []string{
		"typescript/src/errors.ts", "csharp/package/Runtime/Protocol.cs", "godot/addons/otpd/error.gd",
	} {
		text, err := os.ReadFile("../clients/" + file)
		require.NoError(t, err)

		got := map[string]string{}
		for _, found := range row.FindAllStringSubmatch(string(text), -1) {
			got[found[1]] = found[2]
		}
		require.Equal(t, want, got, file)
	}
}
