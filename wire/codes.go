package wire

import (
	"errors"
	"strconv"

	"github.com/otpd/otpd/fields"
)

// Code says why a request failed. It is an error, so that errors.Is finds it in an Error.
type Code uint16

// The codes of Failed, CallReply and the client's refusals.
const (
	CodeOK             Code = 0
	CodeNoObject       Code = 1
	CodeExists         Code = 2
	CodeNoClass        Code = 3
	CodeNoField        Code = 4
	CodeValue          Code = 5 // does not decode as its type
	CodeConstraint     Code = 6
	CodeUnset          Code = 7
	CodeRequired       Code = 8 // a required field is missing, or cannot be removed
	CodeCycle          Code = 9
	CodeOtherPartition Code = 10
	CodeDenied         Code = 11
	CodeUnique         Code = 12
	CodeConflict       Code = 13 // if-equals, if-empty, row version
	CodeEpoch          Code = 14 // a newer owner exists
	CodeAway           Code = 15 // the database is away
	CodeTimeout        Code = 16 // the deadline passed and nothing was done
	CodeGone           Code = 17 // the object, or the owner who was called, was gone before it answered
	CodeUnknown        Code = 18 // the outcome is unknown: it may have happened
	CodeNotReady       Code = 19 // no schema yet, or starting: retry
	CodeSchema         Code = 20 // incompatible; Text has the first difference
	CodeOverload       Code = 21
	CodeHandler        Code = 22 // a game's own error; Text is the game's
	CodeNoAI           Code = 23 // nobody to call: the object has no AI, or no process serves the UberDOG
	CodeLinkLost       Code = 24 // the request may have been done or not
	CodeMalformed      Code = 25
	CodeActive         Code = 26 // Activate of an object that is active
	CodeNotDB          Code = 27
	CodeNoParent       Code = 28 // the parent of a query does not exist
	CodeRate           Code = 29
	CodeClosed         Code = 30
	CodeNoOwner        Code = 31 // there is no owner to call
	CodePlace          Code = 32 // a position outside of its cell, or a move without an edge
	CodeReadOnly       Code = 33 // the database takes no writes: nothing was done
	CodeDiskFull       Code = 34 // as CodeReadOnly
	CodeDBError        Code = 35 // the database failed for this object or table only, and did nothing: retry
	CodeFull           Code = 36 // a limit field of the new parent allows no more of the class, or the zone is full
	CodeAsleep         Code = 37 // a zone is not in memory: nothing was done. It wakes only if the caller may wake it
)

// CodeReason and a Reason are the code with which a game refuses a client that wants to come in.
const CodeReason Code = 10_000

// codeInfo describes a code.
type codeInfo struct {
	name       string // as scenarios and metrics write it
	text       string // for people
	transience transience
	outcome    outcome
}

// transience is what Code.Temporary reports. The zero value is for a code that nobody has classified.
type transience uint8

const (
	notTemporary transience = iota + 1
	temporary
)

// outcome is what Code.OutcomeUnknown reports. The zero value is for a code that nobody has classified.
type outcome uint8

const (
	outcomeKnown outcome = iota + 1
	outcomeUnknown
)

// codes is every code.
var codes = [...]codeInfo{
	CodeOK:             {"OK", "ok", notTemporary, outcomeKnown},
	CodeNoObject:       {"NoObject", "no such object", notTemporary, outcomeKnown},
	CodeExists:         {"Exists", "object already exists", notTemporary, outcomeKnown},
	CodeNoClass:        {"NoClass", "no such class", notTemporary, outcomeKnown},
	CodeNoField:        {"NoField", "no such field", notTemporary, outcomeKnown},
	CodeValue:          {"Value", "value does not decode as its type", notTemporary, outcomeKnown},
	CodeConstraint:     {"Constraint", "value breaks a constraint", notTemporary, outcomeKnown},
	CodeUnset:          {"Unset", "field is not set", notTemporary, outcomeKnown},
	CodeRequired:       {"Required", "field is required", notTemporary, outcomeKnown},
	CodeCycle:          {"Cycle", "object would be its own ancestor", notTemporary, outcomeKnown},
	CodeOtherPartition: {"OtherPartition", "objects are in different partitions", notTemporary, outcomeKnown},
	CodeDenied:         {"Denied", "not allowed", notTemporary, outcomeKnown},
	CodeUnique:         {"Unique", "value is taken", notTemporary, outcomeKnown},
	CodeConflict:       {"Conflict", "conflict with another change", notTemporary, outcomeKnown},
	CodeEpoch:          {"Epoch", "partition has a newer owner", temporary, outcomeKnown},
	CodeAway:           {"Away", "database is away", temporary, outcomeKnown},
	CodeTimeout:        {"Timeout", "deadline passed, nothing was done", temporary, outcomeKnown},
	CodeGone:           {"Gone", "gone before it answered", notTemporary, outcomeKnown},
	CodeUnknown:        {"Unknown", "outcome unknown", temporary, outcomeUnknown},
	CodeNotReady:       {"NotReady", "not ready", temporary, outcomeKnown},
	CodeSchema:         {"Schema", "incompatible schema", notTemporary, outcomeKnown},
	CodeOverload:       {"Overload", "server is overloaded", temporary, outcomeKnown},
	CodeHandler:        {"Handler", "refused by the game", notTemporary, outcomeKnown},
	CodeNoAI:           {"NoAI", "object has no AI", notTemporary, outcomeKnown},
	CodeLinkLost:       {"LinkLost", "link lost", temporary, outcomeUnknown},
	CodeMalformed:      {"Malformed", "malformed request", notTemporary, outcomeKnown},
	CodeActive:         {"Active", "object is already active", notTemporary, outcomeKnown},
	CodeNotDB:          {"NotDB", "object is not kept in the database", notTemporary, outcomeKnown},
	CodeNoParent:       {"NoParent", "no such parent", notTemporary, outcomeKnown},
	CodeRate:           {"Rate", "too many requests", notTemporary, outcomeKnown},
	CodeClosed:         {"Closed", "closed", notTemporary, outcomeKnown},
	CodeNoOwner:        {"NoOwner", "object has no owner to answer", notTemporary, outcomeKnown},
	CodePlace:          {"Place", "position does not match the zone", notTemporary, outcomeKnown},
	CodeReadOnly:       {"ReadOnly", "database is read-only", temporary, outcomeKnown},
	CodeDiskFull:       {"DiskFull", "database disk is full", temporary, outcomeKnown},
	CodeDBError:        {"DBError", "database failed to read or write the object", temporary, outcomeKnown},
	CodeFull:           {"Full", "parent is full", notTemporary, outcomeKnown},
	CodeAsleep:         {"Asleep", "the zone is not awake", notTemporary, outcomeKnown},
}

// Codes returns all codes, ascending.
func Codes() []Code {
	all := make([]Code, len(codes))
	for i := range all {
		all[i] = Code(i)
	}
	return all
}

// Name returns the code in one word, as in scenarios and metrics: NoObject.
func (c Code) Name() string {
	if int(c) < len(codes) {
		return codes[c].name
	}
	return "Code" + strconv.Itoa(int(c))
}

// String is the text of the code.
func (c Code) String() string {
	if int(c) < len(codes) {
		return codes[c].text
	}
	return "code " + strconv.Itoa(int(c))
}

// Error returns String. CodeOK is no error: use Err.
func (c Code) Error() string { return c.String() }

// Temporary reports whether the cluster or its database could not serve a request for the moment, so that the same
// request may succeed later. It may have taken effect all the same: see OutcomeUnknown.
//
// A refusal that is about the request, its sender or its object is not temporary, even if waiting can help, as with
// CodeConflict, CodeRate and CodeNoAI. Neither is a code that this release does not know.
func (c Code) Temporary() bool { return int(c) < len(codes) && codes[c].transience == temporary }

// OutcomeUnknown reports whether the code says that a request may have taken effect, although it has failed.
//
// Packages ai and client know more than the code, such as whether the request was sent, and whether it was a call.
// Their errors match CodeUnknown exactly if the outcome is unknown.
func (c Code) OutcomeUnknown() bool { return int(c) < len(codes) && codes[c].outcome == outcomeUnknown }

// HasCode reports whether err matches a code with a property, as in HasCode(err, Code.Temporary). An error can match
// several codes.
func HasCode(err error, property func(Code) bool) bool {
	if err == nil {
		return false
	}

	for c := range Code(len(codes)) {
		if property(c) && errors.Is(err, c) {
			return true
		}
	}
	return false
}

// Error is the failure of a request. errors.Is(err, CodeGone) asks for a code.
type Error struct {
	Code Code
	Text string // details, may be empty
}

// NoDatabaseRole is the text of a CodeAway that does not come from the database: its role moves to another daemon of the cluster, so nothing
// was done, and soon somebody answers.
const NoDatabaseRole = "no daemon has the database role yet"

// StillLoading is the text of a CodeActive about an object that is not in memory yet: an earlier request is loading it.
const StillLoading = "loading"

// MaybeStored ends the text of a CodeAway for a write that was under way when the database went away. Its commit may have succeeded.
const MaybeStored = "the write may have been stored"

// Err returns nil for CodeOK, else an *Error.
func (c Code) Err(text string) error {
	if c == CodeOK {
		return nil
	}
	return &Error{Code: c, Text: text}
}

// ValueCode returns CodeConstraint for a value that breaks a constraint of its type, and CodeValue for one of another type.
func ValueCode(err error) Code {
	for _, constraint := range []error{fields.ErrRange, fields.ErrLength, fields.ErrPattern, fields.ErrOneOf} {
		if errors.Is(err, constraint) {
			return CodeConstraint
		}
	}
	return CodeValue
}

// Error returns the code's text, followed by Text.
func (e *Error) Error() string {
	if e.Text == "" {
		return e.Code.String()
	}
	return e.Code.String() + ": " + e.Text
}

// Unwrap returns the code.
func (e *Error) Unwrap() error { return e.Code }

// Reason is the number that tells a client why its session ends. If a reason exists in the older OTP servers, it has the same
// number.
type Reason uint16

// The reasons.
const (
	ReasonFull              Reason = 1
	ReasonLoggedInElsewhere Reason = 100
	ReasonOversized         Reason = 106
	ReasonNoHello           Reason = 107
	ReasonBadType           Reason = 108
	ReasonTruncated         Reason = 109
	ReasonDenied            Reason = 113
	ReasonInterestDenied    Reason = 115
	ReasonNoObject          Reason = 117
	ReasonForbiddenField    Reason = 118
	ReasonForbiddenMove     Reason = 119
	ReasonVersion           Reason = 124
	ReasonSchema            Reason = 125
	ReasonNotReady          Reason = 126
	ReasonConstraint        Reason = 127
	ReasonNoSession         Reason = 128
	ReasonSessionObject     Reason = 153
	ReasonKicked            Reason = 154
	ReasonShutdown          Reason = 155
	ReasonMaintenance       Reason = 156
	ReasonHeartbeat         Reason = 345
	ReasonSlow              Reason = 346
	ReasonRate              Reason = 347
	ReasonInternal          Reason = 348
	ReasonOrigin            Reason = 349
)

// Fault says which side has caused an eject.
type Fault uint8

// Whose fault an eject is.
const (
	FaultNobody Fault = iota // somebody has decided so
	FaultClient              // the client's program, or somebody who has modified it
	FaultServer
	FaultLink // the network, or a machine that is too slow
)

// String is "nobody", "client", "server" or "link".
func (f Fault) String() string {
	return [...]string{"nobody", "client", "server", "link"}[min(f, FaultLink)]
}

// Advice says what a client should do after an eject.
type Advice uint8

// What a client should do.
const (
	AdviceStay  Advice = iota // do not reconnect: the session would end in the same way
	AdviceRetry               // reconnect after some seconds, with growing pauses
	AdviceSoon                // reconnect at once
)

// String is "stay away", "retry later" or "reconnect".
func (a Advice) String() string {
	return [...]string{"stay away", "retry later", "reconnect"}[min(a, AdviceSoon)]
}

// ReasonInfo describes a reason.
type ReasonInfo struct {
	Reason Reason
	Name   string // in one word, as in scenarios and metrics
	Text   string // for developers and operators, without a full stop
	Fault  Fault
	Advice Advice

	// Sentence tells a player what has happened. The other clients have copies, which a test compares with it.
	Sentence string
}

// sentenceBug is the Sentence for the faults of a client's program, whose details mean nothing to a player.
const sentenceBug = "The game has run into an error. Please start it again."

// reasons is every reason, ascending.
var reasons = []ReasonInfo{
	{
		ReasonFull, "Full", "the server is full", FaultServer, AdviceRetry,
		"The server is full. Please try again later.",
	},
	{
		ReasonLoggedInElsewhere, "LoggedInElsewhere", "the account logged in elsewhere", FaultNobody, AdviceStay,
		"You are playing in another window, or on another device.",
	},
	{
		ReasonOversized, "Oversized", "a frame was too long, or bytes followed its end", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonNoHello, "NoHello", "the first frame was not a hello", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonBadType, "BadType", "an unknown frame, or one that the session's state does not allow",
		FaultClient, AdviceStay, sentenceBug,
	},
	{
		ReasonTruncated, "Truncated", "a frame or a value did not decode", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonDenied, "Denied", "login required", FaultClient, AdviceStay,
		"Please sign in again.",
	},
	{
		ReasonInterestDenied, "InterestDenied", "the interest is not allowed", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonNoObject, "NoObject", "the client named an object that it has never seen", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonForbiddenField, "ForbiddenField", "the client may not set the field", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonForbiddenMove, "ForbiddenMove", "the client may not move the object", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonVersion, "Version", "the server requires a different version of the game", FaultClient, AdviceStay,
		"The game has been updated. Please load the new version.",
	},
	{
		ReasonSchema, "Schema", "the schema is incompatible with the server's", FaultClient, AdviceStay,
		"The game has been updated. Please load the new version.",
	},
	{
		ReasonNotReady, "NotReady", "the server has no schema yet", FaultServer, AdviceRetry,
		"The server is still starting. Please try again in a moment.",
	},
	{
		ReasonConstraint, "Constraint", "a value broke a constraint of its field", FaultClient, AdviceStay,
		sentenceBug,
	},
	{
		ReasonNoSession, "NoSession", "the session to resume has ended", FaultNobody, AdviceSoon,
		"The connection to the server was interrupted.",
	},
	{
		ReasonSessionObject, "SessionObject", "an object that the session depends on is gone", FaultNobody, AdviceSoon,
		"Your session was interrupted.",
	},
	{
		ReasonKicked, "Kicked", "the session was ended by the game", FaultNobody, AdviceStay,
		"You were removed from the game.",
	},
	{
		ReasonShutdown, "Shutdown", "the server is shutting down", FaultServer, AdviceRetry,
		"The server is shutting down. Please try again in a moment.",
	},
	{
		ReasonMaintenance, "Maintenance", "only staff may play at the moment", FaultNobody, AdviceStay,
		"The game is down for maintenance.",
	},
	{
		ReasonHeartbeat, "Heartbeat", "the client was silent for too long", FaultLink, AdviceSoon,
		"The connection to the server was interrupted.",
	},
	{
		ReasonSlow, "Slow", "the client does not read fast enough", FaultLink, AdviceRetry,
		"Your connection is too slow for the game at the moment.",
	},
	{
		ReasonRate, "Rate", "the client exceeded a rate limit", FaultClient, AdviceRetry,
		"You have sent too much at once. Please try again in a moment.",
	},
	{
		ReasonInternal, "Internal", "internal server error", FaultServer, AdviceRetry,
		"The server has run into an error. Please try again later.",
	},
	{
		ReasonOrigin, "Origin", "pages from this origin may not connect", FaultClient, AdviceStay,
		"The game cannot be played from this website.",
	},
}

// Games can use the reasons from ReasonGame to ReasonGameLast as they like.
const (
	ReasonGame     Reason = 500
	ReasonGameLast Reason = 999 // the close codes of WebSockets have room for no more
)

// Info describes r. An unknown reason comes from a newer server: nobody is at fault, and the client should retry.
func (r Reason) Info() ReasonInfo {
	for _, i := range reasons {
		if i.Reason == r {
			return i
		}
	}

	number := strconv.Itoa(int(r))
	sentence := "The server has ended your session (reason " + number + ")."
	if r >= ReasonGame && r <= ReasonGameLast {
		text := "the game has ended the session: reason " + number
		return ReasonInfo{Reason: r, Name: "Game" + number, Text: text, Sentence: sentence}
	}
	return ReasonInfo{
		Reason: r, Name: "Reason" + number, Text: "reason " + number, Advice: AdviceRetry, Sentence: sentence,
	}
}

// Name returns the reason in one word, as in scenarios and metrics: BadType.
func (r Reason) Name() string { return r.Info().Name }

// String is the text of the reason.
func (r Reason) String() string { return r.Info().Text }

// Reasons returns all reasons, ascending.
func Reasons() []ReasonInfo { return append([]ReasonInfo(nil), reasons...) }
