package player

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox/mailboxtest"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

var mistakes = []struct {
	members string
	code    wire.Code
	text    string
}{
	{`"do":"jump"`, wire.CodeMalformed, "want one of allow, alter"},
	{`"do":"set","id":"#3","value":1`, wire.CodeMalformed, `set has no member "value"`},
	{`"do":"set","id":3`, wire.CodeMalformed, "id: got the JSON number, want string"},
	{`"do":"set","id":"Hero"`, wire.CodeMalformed, "want an object's id"},
	{`"do":"set","id":"#99"`, wire.CodeNoObject, "#99"},
	{`"do":"set","id":"#3","values":{"Level":1,"Lok":1}`, wire.CodeNoField, `Hero has no field "Lok"`},
	{`"do":"set","id":"#3","values":{"Level":1,"Gold":1}`, wire.CodeDenied, "Gold"},
	{`"do":"set","id":"#3","values":{"Level":100}`, wire.CodeValue, "Level"},
	{`"do":"set","id":"#3","values":{"Level":null}`, wire.CodeValue, "cannot unset"},
	{`"do":"set","id":"#3","values":{"Look":{"Cap":""}}`, wire.CodeValue, "there are Hat, Size"},
	{`"do":"set","id":"#3","values":{"Say":"hi"}`, wire.CodeMalformed, "use send"},
	{`"do":"send","id":"#3","field":"Level","value":1`, wire.CodeMalformed, "use set"},
	{`"do":"send","id":"#3","field":"Dress","value":{"Level":1}`, wire.CodeValue, "Look is missing"},
	{`"do":"send","id":"#3","field":"Say","value":"` + "\xe9" + `"`, wire.CodeMalformed, "UTF-8"},
	{`"do":"send","id":"Door","field":"Enter"`, wire.CodeMalformed, "use call"},
	{`"do":"call","id":"#3","field":"Say"`, wire.CodeMalformed, "use send"},
	{`"do":"move","id":"#3","zone":1`, wire.CodeMalformed, "parent"},
	{`"do":"move","id":"#3","parent":"#3"`, wire.CodeMalformed, "its own parent"},
	{`"do":"move","id":"Door","parent":"#2"`, wire.CodeDenied, "not owned"},
	{`"do":"open","parent":"#2","zones":[-1]`, wire.CodeMalformed, "zones"},
	{`"do":"close","interest":"none"`, wire.CodeClosed, "no interest"},
	{`"do":"own","class":"Heron"`, wire.CodeMalformed, "no class"},
	{`"do":"ready"`, wire.CodeMalformed, "needs login"},
	{`"do":"answer","call":1`, wire.CodeTimeout, "call 1"},
	{`"do":"predict","id":"#3"`, wire.CodeNoField, "no inputs"},
	{`"do":"input","id":"#3"`, wire.CodeMalformed, "predict first"},
	{`"do":"input","id":"#4","launch":[{"class":"Land"}]`, wire.CodeNoField, "no position"},
	{`"do":"input","id":"#4","launch":[{"class":"Hero","path":[{},{}]}]`, wire.CodeMalformed, "every"},
	{`"do":"input","id":"#4","launch":[{"class":"Hero","path":[{},{"X":"a"}],"every":9}]`, wire.CodeValue, "path[1]"},
}

func TestMistakesAreNamedAndChangeNothing(t *testing.T) {
	w := newWorld(t)
	g := w.enter(&w.hero.Object, &w.kart.Object)
	g.ok(`"do":"predict","id":"#4"`)
	g.unread = nil

	for _, m := range mistakes {
		g.fails(m.members, m.code, m.text)
	}
	say := `"do":"send","id":"#3","field":"Say","value":"`
	g.fails(say+strings.Repeat("x", wire.MaxClientFrame)+`"`, wire.CodeValue, "at most")
	g.fails(say+strings.Repeat("x", maxCommand)+`"`, wire.CodeMalformed, "at most")

	for text, want := range map[string]string{`{"value":"hunter2",}`: "at byte 20", `[]`: "a JSON object"} {
		g.Send([]byte(text))
		report := g.next(`"saw":"error"`)
		assert.Contains(t, report, want)
		assert.NotContains(t, report, "hunter2")
	}

	g.ok(`"do":"open","parent":"#2","zones":[2]`)
	require.Empty(t, g.unread)
	require.Equal(t, "1", g.ok(`"do":"input","id":"#4"`))
}

// A panic would end the game's process.
func FuzzCommands(f *testing.F) {
	for _, m := range mistakes {
		f.Add("{" + m.members + "}")
	}
	f.Add(`{"do":"set","id":"#3","values":{"Spot":{"X":"NaN","Y":"-Infinity"}}}`)
	f.Add(`{"do":"input","id":"#4","launch":[{"class":"Hero","path":[{"X":-1e308},{"X":1e308}],"every":1}]}`)
	f.Add(`{"do":"predict","id":"#4","rate":1e-300}
		{"do":"input","id":"#4"}
		{"do":"due","id":"#4"}`)

	w := newWorld(f)
	f.Fuzz(func(t *testing.T, commands string) {
		w.t = t
		g := w.enter(&w.hero.Object, &w.kart.Object)
		g.ok(`"do":"predict","id":"#4"`)
		for _, command := range strings.SplitN(commands, "\n", 20) {
			g.Send([]byte(command))
		}
		g.Send([]byte(`{"n":1,"do":"draw"}`))
		g.Send([]byte(`{"do":"disconnect"}`))

		for message := g.Receive(); message != nil; message = g.Receive() {
			require.True(t, json.Valid(message))
			require.NotContains(t, string(message), "MarshalJSON")
		}
	})
}

func TestManualHasEveryCommand(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/games/c.md")
	require.NoError(t, err)

	for name, v := range verbs {
		for _, word := range append(strings.Fields(v.members), name) {
			assert.Regexp(t, "`\"?"+word+"[`\"]", string(page))
		}
	}
}

func TestSetKeepsTheMembersThatAreLeftOut(t *testing.T) {
	w := newWorld(t)
	g := w.enter(&w.hero.Object)
	g.ok(`"do":"set","id":"#3","values":{"Look":{"Hat":"cap","Size":{"Width":1,"Height":2}}}`)
	g.next("update")

	g.ok(`"do":"send","id":"#3","field":"Dress","value":{"Level":7,"Look":{"Size":{"Width":3}}}`)
	want := `{"saw":"update","id":"#3","values":{"Level":7,"Look":{"Hat":"cap","Size":{"Width":3,"Height":2}}}}`
	require.JSONEq(t, want, g.next("update"))

	g.ok(`"do":"set","id":"#3","values":{"Spot":{"X":1}}`)
	update := g.next("update")
	require.Contains(t, update, `"X":1.0`)
	spot := parse[struct{ Values struct{ Spot Spot } }](t, update).Values.Spot
	require.WithinDuration(t, time.Now(), spot.At, time.Hour)
}

func TestLastWriteArrivesAfterClose(t *testing.T) {
	w := newWorld(t)
	watcher := w.enter()
	watcher.ok(`"do":"open","parent":"#2","zones":[1]`)
	g := w.enter(&w.hero.Object)

	g.Send([]byte(`{"do":"set","id":"#3","values":{"Level":9}}`))
	g.Close()
	require.Equal(t, mailbox.Info{Carrier: "quic"}, g.Wait())
	require.JSONEq(t, `{"saw":"update","id":"#3","values":{"Level":9},"changed":["Level"]}`, watcher.next("update"))
}

func TestLastCallArrivesAfterClose(t *testing.T) {
	w := newWorld(t)
	for range 20 { // the library may take the two commands together, or one by one
		g := w.enter()
		w.do(func(context.Context) error { w.session = do.Channel{}; return nil })

		g.Send([]byte(`{"do":"call","id":"Door","field":"Enter"}`))
		g.Close()
		g.Wait()
		require.Eventually(t, func() (called bool) {
			w.do(func(context.Context) error { called = !w.session.IsZero(); return nil })
			return called
		}, 10*time.Second, time.Millisecond)
	}
}

func TestSlowLoginDoesNotActInTheNextSession(t *testing.T) {
	w := newWorld(t)
	g := w.open(mailbox.Options{Login: true})
	g.next(`"login":1`)
	g.ok(`"login":1,"do":"call","id":"Door","field":"Enter"`)
	w.do(func(ctx context.Context) error { return w.ai.Session(w.session).Eject(348, "try again") })

	g.next(`"login":2`)
	g.fails(`"login":1,"do":"call","id":"Door","field":"Enter"`, wire.CodeLinkLost, "login 1 is over")
	g.fails(`"login":1,"do":"ready"`, wire.CodeLinkLost, "login 1 is over")

	g.ok(`"login":2,"do":"ready","error":{"code":24,"text":"no network"}`)
	g.next(`"login":3`)
	g.ok(`"login":3,"do":"ready","error":{"text":"wrong password"}`)
	require.JSONEq(t, `{"saw":"closed","error":{"code":22,"text":"wrong password","for_player":"wrong password"}}`,
		g.next("closed"))
}

func TestInterestOfALoginWaitsForItsParent(t *testing.T) {
	w := newWorld(t)
	g := w.open(mailbox.Options{Login: true})
	g.ok(`"login":1,"do":"call","id":"Door","field":"Enter"`)
	g.ok(`"login":1,"do":"open","parent":"#3","zones":[1]`)
	g.ok(`"login":1,"do":"ready"`)

	w.do(func(context.Context) error { return w.hero.Delete() })
	w.do(func(ctx context.Context) error {
		return w.ai.CreateWait(ctx, &Hero{}, ai.Place{ID: heroID, At: square})
	})
	w.do(func(context.Context) error { return w.kart.Move(do.Location{Parent: heroID, Zone: 1}) })
	require.Contains(t, g.next(`"saw":"enter"`), "Kart")
}

func TestOpenReplacesTheInterestOfItsName(t *testing.T) {
	g := newWorld(t).enter()
	g.ok(`"do":"open","interest":"view","parent":"#2","zones":[1]`)
	g.ok(`"do":"open","interest":"view","parent":"#2","zones":[2]`)
	g.next(`{"id":"#3","saw":"leave"}`)
}

func TestDeclaredObjectCanBeUsedAndSeen(t *testing.T) {
	w := newWorld(t)
	g := w.enter()
	w.do(func(ctx context.Context) error { return w.ai.Session(w.session).Declare(ctx, heroID, w.hero.Class()) })
	g.next(`"saw":"declare"`)
	g.ok(`"do":"send","id":"#3","field":"Say","value":"hi"`)

	g.ok(`"do":"open","interest":"view","parent":"#2","zones":[1]`)
	g.ok(`"do":"close","interest":"view"`)
	w.do(func(ctx context.Context) error { return w.ai.Session(w.session).Undeclare(ctx, heroID) })
	for _, saw := range []string{"enter", "leave", "declare", "leave"} {
		require.Equal(t, saw, parse[struct{ Saw string }](t, g.next(`"id":"#3"`)).Saw)
	}
}

func TestCallToTheOwnerIsAnsweredOnce(t *testing.T) {
	w := newWorld(t)
	g := w.enter(&w.hero.Object)
	answered := make(chan error, 1)
	require.NoError(t, w.ai.Do(func(ctx context.Context) error {
		_, err := w.hero.Ask.Call(ctx, "how many?")
		answered <- err
		return nil
	}))

	g.next(`"saw":"call"`)
	g.fails(`"do":"answer","call":1,"value":"many"`, wire.CodeValue, "Ask")
	require.ErrorContains(t, <-answered, "result is invalid")
	g.fails(`"do":"answer","call":1,"value":3`, wire.CodeTimeout, "answered already")
}

func TestWaitingCommandsAreBounded(t *testing.T) {
	g := newWorld(t).enter()
	for n := range maxOpen {
		g.Send(fmt.Appendf(nil, `{"n":%d,"do":"own","class":"Hero","timeout":600000}`, n+1))
	}
	g.fails(`"do":"later"`, wire.CodeOverload, "unanswered")

	g.ok(`"do":"cancel","request":4000`)
	require.Contains(t, g.next(`"n":4000`), "canceled")
	g.ok(`"do":"open","parent":"#2","zones":[2]`)
}

func TestGameThatDoesNotReceiveLosesNoEvent(t *testing.T) {
	const events = 4 * mailboxtest.Capacity
	w := newWorld(t)
	g := w.enter()
	g.ok(`"do":"open","parent":"#2","zones":[1]`)

	for i := range events {
		w.do(func(context.Context) error { return w.hero.Say.Send(fmt.Sprint(i)) })
	}
	for i := range events {
		require.Contains(t, g.next(`"saw":"event"`), fmt.Sprintf(`"value":"%d"`, i))
	}
}

func TestSchemaIsReadAsPeopleSaveIt(t *testing.T) {
	w := newWorld(t)
	w.open(mailbox.Options{Schema: "\ufeff" + strings.ReplaceAll(w.schema, "\n", "\r\n")}).next("connected")
	require.Contains(t, w.open(mailbox.Options{Schema: "game.dc"}).Wait().Error, "want the text of a .dc file")
}

func TestPinIsChecked(t *testing.T) {
	info := newWorld(t).open(mailbox.Options{Pin: strings.Repeat("ab", 32)}).Wait()
	require.Contains(t, info.Error, "pin")
}

func TestCloseEndsADial(t *testing.T) {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()

	h := mailboxtest.Open(t, Run, mailbox.Options{Address: silent.LocalAddr().String(), Carrier: "quic"})
	h.Close()
	require.Contains(t, h.Wait().Error, "canceled")
}

func TestRefusalNamesItsCode(t *testing.T) {
	w := newWorld(t)
	g := w.enter(&w.hero.Object)
	g.fails(`"do":"open","parent":"#99","zones":[1]`, wire.CodeNoParent, "no such parent (NoParent)")
}
