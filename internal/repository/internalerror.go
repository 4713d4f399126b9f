package repository

import (
	"errors"
	"slices"
	"strings"

	"github.com/otpd/otpd/wire"
)

// The caller of an AI's handler may be a player. It is told what the game wrote, but not what otpd wrote: that names ids, private
// fields and the hosts of the database. It goes to the log.

// internalText replaces an error of otpd in what the caller is told.
const internalText = "internal error"

// clusterError is a refusal by a server role or the repository, as opposed to a wire.Error that a game made.
type clusterError struct{ error }

// ClusterError marks err as such a refusal.
func ClusterError(err error) error { return clusterError{err} }

func (e clusterError) Unwrap() error { return e.error }

// ownPrefixes begin the errors of the packages that run below a handler. Those of ai wrap one of these, or a wire.Error.
var ownPrefixes = []string{"repository: ", "do: ", "fields: "}

// ownErrors are sometimes returned without a prefix.
var ownErrors = []error{ErrNoObject, ErrNoHandler, ErrDenied, ErrOffLoop, ErrOnLoop, ErrSchema, ErrUnanswered, errStale}

// publicCodes have texts that are meant for players: the name of a unique field, or a limit.
var publicCodes = []wire.Code{wire.CodeUnique, wire.CodeFull, wire.CodePlace, wire.CodeRate, wire.CodeOverload}

// PublicReply is errorReply without otpd's own errors. concealed reports whether something was left out.
func PublicReply(in *Incoming, err error) (r wire.CallReply, concealed bool) {
	r = errorReply(in, err)
	full := r.Text
	coded, isCoded := errors.AsType[*wire.Error](err)
	switch cluster, _ := errors.AsType[clusterError](err); {
	case errors.Is(err, ErrPanic), r.Text == "":
	case !isCoded:
		r.Text = withoutOwnErrors(err)
	case errors.Is(cluster.error, coded) && !slices.Contains(publicCodes, r.Code):
		r.Text = ""
		if strings.HasSuffix(full, wire.MaybeStored) {
			r.Text = wire.MaybeStored
		}
	default:
		r.Text = cutOwnText(r.Text)
	}
	concealed = r.Text != full
	r.Text = strings.ToValidUTF8(r.Text, "\uFFFD") // or the receiver could not decode the reply
	return r, concealed
}

// withoutOwnErrors returns the text of err with internalText in place of each error of otpd that it wraps.
func withoutOwnErrors(err error) string {
	text := err.Error()
	var parts []error
	switch e := err.(type) {
	case interface{ Unwrap() error }:
		parts = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		parts = e.Unwrap()
	}
	hasPrefix := slices.ContainsFunc(ownPrefixes, func(p string) bool { return strings.HasPrefix(text, p) })
	if hasPrefix && len(parts) > 0 || slices.ContainsFunc(ownErrors, func(own error) bool { return own == err }) {
		return internalText
	}
	for _, part := range parts {
		if part == nil {
			continue
		}
		public := withoutOwnErrors(part)
		if public == internalText && strings.HasPrefix(text, "ai: ") {
			return internalText
		}
		text = strings.Replace(text, part.Error(), public, 1)
	}
	return cutOwnText(text)
}

// cutOwnText removes an error of the repository that a game has copied into its own text, as with %v.
func cutOwnText(text string) string {
	before, _, found := strings.Cut(text, ownPrefixes[0])
	if found && (before == "" || strings.HasSuffix(before, ": ")) {
		return before + internalText
	}
	return text
}
