package accounts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/wire"
)

const (
	maxMuteReason = 200                    // bytes
	maxMuteTerm   = 36500 * 24 * time.Hour // agents count in Unix nanoseconds
	mutesAtOnce   = 100                    // accounts in one request
)

// MuteTerms say why an account is muted, and for how long.
type MuteTerms struct {
	Until  time.Time // zero: forever
	Reason string
}

// Mute keeps an account from sending chat fields for some time, or forever if term is 0. The player is told the reason,
// which has 1 to 200 bytes. If the account has a mute that ends later, that one stays: call [Unmute] first to shorten
// it.
//
// Call it in a handler. It waits until the mute is stored, and daemons read the stored mutes every 5 seconds.
func Mute(ctx context.Context, r *ai.Repository, account do.ID, reason string, term time.Duration) error {
	if reason == "" || len(reason) > maxMuteReason || !utf8.ValidString(reason) || strings.ContainsRune(reason, 0) {
		return refused(wire.CodeValue, "a mute needs a reason of 1 to 200 bytes, in UTF-8 and without NUL")
	}
	if term < 0 || term > maxMuteTerm {
		return refused(wire.CodeValue, "a mute cannot end in the past, or in more than 100 years: 0 means forever")
	}
	return setMute(ctx, r, account, &sanctions.Terms{Until: sanctions.End(r.Now(), term), Reason: reason})
}

// Unmute lifts the mute of an account, if it has one, whoever has ordered it. It waits as [Mute] does.
func Unmute(ctx context.Context, r *ai.Repository, account do.ID) error {
	return setMute(ctx, r, account, nil)
}

func setMute(ctx context.Context, r *ai.Repository, account do.ID, terms *sanctions.Terms) error {
	if _, err := Of(ctx, r, account); err != nil {
		return err
	}

	_, err := askSanctions(ctx, r, sanctions.Request{Op: sanctions.Mute, Account: account, Terms: terms})
	if err != nil {
		return fmt.Errorf("accounts: change the mute of %s: %w", account, err)
	}
	return nil
}

// Muted returns those of some accounts that are muted now, by the game or by an operator. Call it in a handler. It
// waits for the database.
func Muted(ctx context.Context, r *ai.Repository, accounts ...do.ID) (map[do.ID]MuteTerms, error) {
	muted := map[do.ID]MuteTerms{}
	for some := range slices.Chunk(accounts, mutesAtOnce) {
		entries, err := askSanctions(ctx, r, sanctions.Request{Op: sanctions.Mutes, Accounts: some})
		if err != nil {
			return nil, fmt.Errorf("accounts: read mutes: %w", err)
		}
		for _, e := range entries {
			muted[e.Account] = MuteTerms(*e.Terms)
		}
	}
	return muted, nil
}

// muteOf returns the mute of an account, or nil.
func (s *service) muteOf(ctx context.Context, a *account) (*sanctions.Terms, error) {
	entries, err := s.sanctions(ctx, sanctions.Request{Op: sanctions.Mutes, Accounts: []do.ID{a.id}})
	if len(entries) == 0 {
		return nil, err
	}
	return entries[0].Terms, nil
}
