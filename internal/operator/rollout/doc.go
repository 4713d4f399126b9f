// Package rollout says what it takes to deploy a new schema where an old one runs. otpd schema diff prints that, and otpdtest checks and
// follows it. It asks the code that decides in production, so that the advice cannot differ from what then happens.
package rollout
