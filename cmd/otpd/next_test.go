package main

import (
	"net"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
)

// The commands that a start in dev mode prints can be copied, and work.
func TestNextStepsWork(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir()+"/with space")
	s.says("The smallest game")
	s.says("hello ring")
	var commands [][]string
	for _, line := range regexp.MustCompile(`(?m)^ +go run ./examples/hello (.*)$`).FindAllStringSubmatch(s.out.String(), -1) {
		var args []string
		for _, word := range regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(line[1], -1) {
			args = append(args, strings.Trim(word, `"`))
		}
		commands = append(commands, args)
	}
	require.Len(t, commands, 2, s.out.String())
	start(t, nil, hello(t), commands[0]...)
	s.until(func() bool { return len(s.truth()) == 2 }, "the game has begun")
	start(t, nil, hello(t), commands[1]...).says("rung 1 times")
	require.Contains(t, s.out.String(), `URL: "file:`+s.data+`/join.url"`)
	require.Contains(t, s.out.String(), s.pin)
}

// The commands in the documentation connect to the port for clients, not to the bus.
func TestDocsShowTheClientsPort(t *testing.T) {
	listen, _ := reflect.TypeFor[daemon.Config]().FieldByName("Listen")
	_, port, err := net.SplitHostPort(listen.Tag.Get("default"))
	require.NoError(t, err)
	text, err := os.ReadFile("../../client/doc.go")
	require.NoError(t, err)
	shown := regexp.MustCompile(`example\.com:(\d+)`).FindSubmatch(text)
	require.NotEmpty(t, shown)
	require.Equal(t, port, string(shown[1]))
}
