package wire

import (
	"strings"

	"github.com/otpd/otpd/fields"
)

// The Text of a CallReply is always fit for a player, since its receiver may pass it on to one. If the caller is a
// process or an operator, a reply with a Code may have the whole error in the place of its Result.

// maxDetails limits the whole error, in bytes.
const maxDetails = 16 << 10

// SetDetails adds the whole error to a reply with a Code.
func (m *CallReply) SetDetails(text string) {
	m.Result = fields.AppendString(nil, strings.ToValidUTF8(text[:min(len(text), maxDetails)], "\uFFFD"))
}

// Details returns what SetDetails has added, or an empty string.
func (m *CallReply) Details() string {
	text, _, err := fields.ReadString(m.Result)
	if m.Code == CodeOK || err != nil {
		return ""
	}
	return string(text)
}
