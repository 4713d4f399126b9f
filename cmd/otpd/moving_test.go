package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/test/browser"
)

// A daemon of a cluster ends while a player is connected with it. The session moves to the other one with all that it has: the player's
// program does not even log in again.
func TestSessionMovesToAnotherDaemon(t *testing.T) {
	t.Parallel()
	require.Equal(t, 1, goOnElsewhere(t, func(one, two *server) { end(two, "") }))
}

// If the operator names another address, the player's program logs in there by itself, and has the same hero.
func TestPlayerGoesOnWithAnotherDaemon(t *testing.T) {
	t.Parallel()
	require.Equal(t, 2, goOnElsewhere(t, func(one, two *server) { end(two, one.addr) }))
}

// The REPL and a bot follow their sessions, and keep their heroes without another login.
func TestReplAndBotFollowTheirSessions(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	one := &inn{t: t, server: serveWith(t, db)}
	one.host()
	two := serveWith(t, db)

	play := func(name string, command ...string) *process {
		script := filepath.Join(t.TempDir(), "earn.otpd")
		text := fmt.Sprintf(`timeout %v
			call Auth.SignUp {"Name": %q, "Password": "correct horse"}
			own Hero as me
			call me.Earn 1
			expect me.Mood "moved"
			call me.Earn 1
			expect me.Gold 2`, patience, name)
		require.NoError(t, os.WriteFile(script, []byte(text), 0o600))
		return start(t, nil, otpd(t), append(command, script, "--data="+two.data)...)
	}
	players := []*process{play("remy", "repl", "--file"), play("robo", "bots", "-n1")}

	var heroes []string
	one.until(func() bool {
		found := start(t, nil, otpd(t), "object", "find", "Hero", "--data="+one.data)
		found.wait()
		heroes = regexp.MustCompile(`[0-9a-f-]{36}`).FindAllString(found.out.String(), -1)
		return len(heroes) == len(players)
	}, "both players have logged in")
	operate := func(command string) {
		script := filepath.Join(t.TempDir(), "ai.otpd")
		text := fmt.Sprintf("timeout %v\n"+command+"\n"+command, patience, heroes[0], heroes[1])
		require.NoError(t, os.WriteFile(script, []byte(text), 0o600))
		start(t, nil, otpd(t), "repl", "--ai", "--data="+one.data, "--file="+script).succeeds()
	}
	operate("expect %s.Gold 1")

	end(two, "")
	operate(`set %s.Mood "moved"`)
	for _, p := range players {
		p.succeeds()
	}
}

// end drains a daemon, whose players are sent to an address.
func end(s *server, to string) {
	start(s.t, nil, otpd(s.t), "drain", "--data="+s.data, "--for=0s", "--to="+to).succeeds()
	s.succeeds()
}

// goOnElsewhere ends the daemon of a player, and returns how often the player's program has logged in.
func goOnElsewhere(t *testing.T, end func(one, two *server)) (logins int) {
	t.Helper()
	db := testpg.URL(t)
	one := &inn{t: t, server: serveWith(t, db)}
	one.host()
	two := serveWith(t, db)
	require.Equal(t, one.pin, two.pin, "players know both daemons by it")
	player := newHero(t, one.addr+", "+two.addr, one, "remy")
	here := func(s *server) bool { return s.metric(`otpd_sessions{agent="1"}`) > 0 }
	one.until(func() bool { return here(one.server) || here(two) }, "a daemon counts the player")
	if here(one.server) {
		end(two, one.server)
	} else {
		end(one.server, two)
	}
	player.plays()
	return player.logins
}

// A page follows its session, too. A reload finds it where it is.
func TestBrowserMovesToAnotherDaemon(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	one := &inn{t: t, server: serveWith(t, db)}
	one.host()
	two := serveWith(t, db)
	page := browser.Start(t).Open("http://" + two.addr + "/schema.json")
	page.Until("location.port")
	play := `logins = 0, import('http://` + one.addr + `/otpd.js').then(async m => {
		world = await m.connect(location.origin, null, { login: async w => {
			logins++
			await w.Auth.Register({ Name: 'remy', Password: 'correct horse' })
		} })
		hero = await world.own('Hero')
	}), void 0`
	page.Eval(play, nil)
	page.Until("window.hero")
	earn := "gold = 0, hero.Earn(5).then(g => { gold = Number(g) }), void 0"
	page.Eval(earn, nil)
	page.Until("gold === 5")

	two.signal(syscall.SIGTERM).succeeds()
	page.Eval(earn, nil)
	page.Until("gold === 10 && logins === 1 && hero.here")
}
