package main

import (
	"os"
	"regexp"
	"testing"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"
)

var (
	// typedLine is what docs/games/writing-a-client.md shows of a client in JSON: what it sends, or gets.
	typedLine = regexp.MustCompile(`(?m)^    ([<>]) (\{.*)$`)
	// differs are ids and times.
	differs = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|[0-9]{19}`)
)

// What docs/games/writing-a-client.md shows can be typed into any WebSocket.
func TestChatByHand(t *testing.T) {
	s := serve(t, t.TempDir())
	start(t, nil, built.build(t, "github.com/otpd/otpd/examples/chat", ""), "--join="+s.join)
	require.Eventually(t, func() bool { return len(s.truth()) > 1 }, patience, patience/1000) // the house and the room
	doc, err := os.ReadFile("../../docs/games/writing-a-client.md")
	require.NoError(t, err)
	c, _, err := websocket.Dial(t.Context(), "ws://"+s.addr+"/json", nil)
	require.NoError(t, err)
	lines := typedLine.FindAllStringSubmatch(string(doc), -1)
	require.NotEmpty(t, lines)
	for _, line := range lines {
		if line[1] == ">" {
			require.NoError(t, c.Write(t.Context(), websocket.MessageText, []byte(line[2])))
			continue
		}
		_, text, err := c.Read(t.Context())
		require.NoError(t, err)
		require.Equal(t, line[2], differs.ReplaceAllString(string(text), "..."))
	}
}
