package messagerow

import (
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/wire"
)

// To is the condition for the messages to one object.
func To(target do.ID) wire.DBCondition {
	return wire.DBCondition{Field: FieldTarget, Is: wire.Equal, Value: ID(target)}
}

// Of is the condition for the messages that one class declares.
func Of(class string) wire.DBCondition {
	return wire.DBCondition{Field: FieldTargetClass, Is: wire.Equal, Value: Text(class)}
}

// In is the condition for the messages in one state.
func In(state State) wire.DBCondition {
	return wire.DBCondition{Field: FieldState, Is: wire.Equal, Value: Text(string(state))}
}

// Until is the condition for the messages whose next attempt is at a time or before it.
func Until(t time.Time) wire.DBCondition {
	return wire.DBCondition{Field: FieldNext, Is: wire.LessOrEqual, Value: Time(t)}
}

// ID encodes the value of a field.
func ID(id do.ID) []byte { return fields.AppendBin(nil, id[:]) }

// Text encodes the value of a field.
func Text(s string) []byte { return fields.AppendString(nil, s) }

// Time encodes the value of a field.
func Time(t time.Time) []byte { return fields.AppendInt(nil, t.UnixNano()) }

func readID(value []byte) (id do.ID) {
	b, _, _ := fields.ReadBin(value)
	copy(id[:], b)
	return id
}

func readText(value []byte) string {
	b, _, _ := fields.ReadString(value)
	return string(b)
}

func readTime(value []byte) time.Time {
	nanos, _, _ := fields.ReadInt(value)
	return time.Unix(0, nanos).UTC()
}

// clip makes any text fit into a column.
func clip(s string) string {
	s = strings.ReplaceAll(s, "\x00", "")
	return strings.ToValidUTF8(s[:min(len(s), messagekind.MaxText)], "")
}
