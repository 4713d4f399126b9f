package clientagent

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// A newer version of the game starts while clients of the older one still play. If they use a field that was removed,
// they are refused and stay connected. If they use a field that never existed, their session ends. (rules 88, 105)
func TestFieldThatWasRemovedIsRefused(t *testing.T) {
	s, ids := fanned(t, 2)
	class := s.schema.current.Class("Avatar")
	wave, cheer := class.FieldByName("Wave").Number, class.FieldByName("Cheer").Number
	text := string(s.schema.current.Text())
	for line := range strings.Lines(text) {
		if strings.Contains(line, " Wave ") || strings.Contains(line, " Cheer(") {
			text = strings.Replace(text, line, "  //! gone;\n", 1)
		}
	}
	var out wire.Outbox
	step := func(b wire.Body) error { return s.Step(wire.Message{To: []do.Channel{s.self}, Body: b}, &out) }
	require.NoError(t, step(&wire.SchemaRecord{Version: 2, Text: []byte(text)}))
	require.Nil(t, s.schema.current.Class("Avatar").Field(wave))

	ref := wire.AliasRef(s.objects.byID[avatarID(0)].alias)
	set := fields.MapOf(fields.Pair{Number: wave, Value: fields.AppendInt(nil, 1)})
	require.NoError(t, step(&wire.SessionFrames{Session: ids[0], Bytes: wire.AppendFrame(nil, &wire.ClientSet{Context: 7, Ref: ref, Fields: set})}))
	require.NoError(t, step(&wire.SessionFrames{Session: ids[0], Bytes: wire.AppendFrame(nil, &wire.ClientSet{Context: 8, Ref: ref, Fields: fields.MapOf(
		fields.Pair{Number: cheer, Value: fields.AppendString(nil, "hey")},
	)})}))
	var refused []string
	s.Flush(func(o *Out) {
		for b := o.Stream; len(b) > 0; {
			f, n, err := wire.NextFrame(b)
			require.NoError(t, err)
			if r, ok := f.(*wire.ClientRefused); ok {
				refused = append(refused, r.Code.Name())
			}
			b = b[n:]
		}
	})
	require.Equal(t, []string{wire.CodeNoField.Name(), wire.CodeNoField.Name()}, refused)

	never := fields.MapOf(fields.Pair{Number: fields.Number(63), Value: fields.AppendInt(nil, 1)})
	require.Error(t, step(&wire.SessionFrames{Session: ids[1], Bytes: wire.AppendFrame(nil, &wire.ClientSet{Context: 7, Ref: ref, Fields: never})}))
}

// A client skips a keyword that came after its release. It is welcomed with the fingerprint that it has computed.
func TestClientThatSkipsAKeywordKeepsItsFingerprint(t *testing.T) {
	l := newLobby(t, Config{}, "chat.dc")
	ours, theirs := l.schema.Fingerprint(), evolve.SkippingFingerprints(l.schema)[0]
	require.NotEqual(t, ours, theirs)

	for reads, want := range map[wire.Reads][32]byte{0: theirs, wire.ReadsSchemaJSON: ours} {
		id, _ := l.connect(&wire.ClientHello{Schema: theirs[:], Reads: reads})
		answer := l.say(id, &wire.ClientHello{Schema: theirs[:], Reads: reads, Early: true})
		require.Equal(t, want[:], answer[0].(*wire.ClientWelcome).Schema)
	}
}
