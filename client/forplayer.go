package client

import (
	"errors"
	"io"
	"net"
	"strings"

	"github.com/otpd/otpd/wire"
)

// ForPlayer returns what to show to the player about an error of a request or a session: the game's own words, the
// text of a kick, ban, mute or maintenance, or else a sentence in English. The error's own text is for you, and may
// name a field or a session. For nil it returns "".
func ForPlayer(err error) string {
	eject, ejected := errors.AsType[*EjectError](err)
	refusal, refused := errors.AsType[*wire.Error](err)

	switch {
	case err == nil:
		return ""
	case errors.Is(err, wire.CodeUnknown), errors.Is(err, wire.CodeGone), errors.Is(err, wire.CodeLinkLost):
		return "The connection was interrupted, so that may not have worked."
	case ejected && eject.Text != "" && hasTextForPlayer(eject.Reason):
		return eject.Text
	case ejected:
		return eject.Reason.Info().Sentence
	case refused && isForPlayer(refusal):
		return refusal.Text
	case errors.Is(err, wire.CodeRate):
		return "That was too fast. Please try again in a moment."
	case wire.HasCode(err, mayPass):
		return "The server cannot do that right now. Please try again in a moment."
	case isLost(err):
		return "The connection to the server is lost."
	}
	return "That is not possible right now."
}

// hasTextForPlayer reports whether the game or an operator writes the text that comes with a reason.
func hasTextForPlayer(r wire.Reason) bool {
	return r == wire.ReasonKicked || r == wire.ReasonMaintenance || (r >= wire.ReasonGame && r <= wire.ReasonGameLast)
}

// isForPlayer reports whether the game or an operator has written the text of a refusal.
func isForPlayer(e *wire.Error) bool {
	if e.Code == wire.CodeDenied {
		return strings.HasPrefix(e.Text, "you are muted") || strings.HasPrefix(e.Text, "this account is banned")
	}
	return e.Code == wire.CodeHandler && e.Text != ""
}

// mayPass reports whether a refusal is typical of a server that is starting, or has too much to do.
func mayPass(c wire.Code) bool {
	if c == wire.CodeNoAI || c == wire.CodeNoParent || c == wire.CodeClosed {
		return true
	}
	return c.Temporary() && c != wire.CodeEpoch
}

// isLost reports whether the network has failed, or the session is over.
func isLost(err error) bool {
	_, ofNetwork := errors.AsType[net.Error](err)
	return ofNetwork || errors.Is(err, ErrClosed) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
