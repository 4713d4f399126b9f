package ai

import "github.com/otpd/otpd/wire"

// Error is an error that the cluster returned. errors.Is(err, CodeGone) checks its code. If a handler returns one, its
// caller gets that code. The caller also gets the text of an Error that the game made; that of the cluster is logged.
type Error = wire.Error

// Code says why the cluster refused a request.
type Code = wire.Code

// The codes that most games ask for. Package wire has all, and says what they mean: errors.Is(err, wire.CodeRequired) works, too.
const (
	CodeNoObject = wire.CodeNoObject
	CodeExists   = wire.CodeExists
	CodeDenied   = wire.CodeDenied
	CodeUnique   = wire.CodeUnique
	CodeConflict = wire.CodeConflict
	CodeAway     = wire.CodeAway
	CodeReadOnly = wire.CodeReadOnly
	CodeDiskFull = wire.CodeDiskFull
	CodeDBError  = wire.CodeDBError
	CodeGone     = wire.CodeGone
	CodeUnknown  = wire.CodeUnknown
	CodeNotReady = wire.CodeNotReady
	CodeOverload = wire.CodeOverload
	CodeNoAI     = wire.CodeNoAI
	CodeActive   = wire.CodeActive
	CodeLinkLost = wire.CodeLinkLost
	CodeTimeout  = wire.CodeTimeout
)
