package aicore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/errortext"
	"github.com/otpd/otpd/wire"
)

// The caller of an AI's handler may be a player, or may pass the error on to one. So the text of a reply has only what
// the game wrote: see package errortext. The rest goes to the log, and beside that text to operators.

// clusterError is a refusal by a server role or the repository, as opposed to a wire.Error that a game made.
type clusterError struct{ error }

// ClusterError marks err as such a refusal.
func ClusterError(err error) error { return clusterError{err} }

func (e clusterError) Unwrap() error { return e.error }

// ownPrefixes begin the errors of the packages that run below a handler. An error of package ai may wrap the game's.
var ownPrefixes = []string{"repository: ", "do: ", "fields: "}

// ownErrors are sometimes returned without a prefix.
var ownErrors = []error{
	repository.ErrNoObject, loop.ErrNoHandler, repository.ErrDenied, loop.ErrOffLoop, loop.ErrOnLoop,
	repository.ErrSchema, loop.ErrUnanswered, errStale,
}

// isOwn reports whether otpd has made an error.
func isOwn(err error) bool {
	text := err.Error()
	if slices.ContainsFunc(ownPrefixes, func(p string) bool { return strings.HasPrefix(text, p) }) {
		return true
	}

	switch err.(type) {
	case interface{ Unwrap() error }, interface{ Unwrap() []error }:
		return false
	}
	return strings.HasPrefix(text, "ai: ") || slices.ContainsFunc(ownErrors, func(own error) bool { return own == err })
}

// publicCodes have texts that are meant for players: the name of a unique field, or a limit.
var publicCodes = []wire.Code{wire.CodeUnique, wire.CodeFull, wire.CodePlace, wire.CodeRate, wire.CodeOverload}

// PublicReply makes the reply of a handler that failed, with a text that a player may read. concealed reports whether
// that leaves something out.
func PublicReply(in *Incoming, err error) (r wire.CallReply, concealed bool) {
	r = wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field}
	r.Code, r.Text = repository.Failure(err)
	full := r.Text
	r.Text = publicText(r, err)
	concealed = r.Text != full
	r.Text = strings.ToValidUTF8(r.Text, "\uFFFD") // or the receiver could not decode the reply

	if in.Caller.Kind != do.KindAI { // operators have such channels, and an AI may be calling for one
		return r, concealed
	}

	whole := err.Error()
	if call, ok := errors.AsType[detailedError](err); ok {
		whole += " (in the process that was called: " + call.details + ")"
	}
	if whole != r.Text && whole != r.Code.Err(r.Text).Error() {
		r.SetDetails(whole)
	}
	return r, concealed
}

// publicText returns the part of a reply's text that the game has written. err is the error that the reply is made of.
func publicText(r wire.CallReply, err error) string {
	coded, isCoded := errors.AsType[*wire.Error](err)
	cluster, _ := errors.AsType[clusterError](err)

	switch {
	case errors.Is(err, repository.ErrPanic), r.Text == "":
		return r.Text
	case !isCoded:
		return errortext.Public(err, isOwn)
	case !errors.Is(cluster.error, coded) || slices.Contains(publicCodes, r.Code):
		return errortext.Cut(r.Text)
	case strings.HasSuffix(r.Text, wire.MaybeStored):
		return wire.MaybeStored
	}
	return ""
}

// detailedError is the error of a call, with the whole error of its handler. Its text does not have those details,
// since the game may show that text to a player in a way that otpd cannot see.
type detailedError struct {
	error
	details string
}

func (e detailedError) Unwrap() error { return e.error }

// ReplyError returns the error of a call that this process has made, or nil.
func ReplyError(r *wire.CallReply) error {
	err := repository.CallError(r.Code, r.Text)
	if details := r.Details(); details != "" {
		return detailedError{err, details}
	}
	return err
}

// PublicEject returns an Eject without the errors of otpd and of libraries that the game has copied into its text.
func (s *State) PublicEject(b *wire.Eject) *wire.Eject {
	public := *b
	public.Text = errortext.Cut(b.Text)
	if public.Text != b.Text {
		s.Report(fmt.Errorf("repository: eject a player: %s (%w)", b.Text, repository.ErrConcealed))
	}
	return &public
}
