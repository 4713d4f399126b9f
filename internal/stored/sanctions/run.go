package sanctions

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
)

// maxFormer is how many former logins of an account are remembered, and how many former accounts of a login.
const maxFormer = 64

// run is a request under way.
type run struct {
	Request
	draft
	answer Answer
}

// Run returns the answer to a request, and the changes that the caller has to store. secret becomes the key of the
// digests if the table needs one and has none.
func Run(table Table, request Request, secret string) (Answer, Rows, error) {
	r := &run{Request: request, draft: draft{table: table, changes: Rows{}}}
	account := r.Account.String()

	switch r.Op {
	case Remember:
		r.remember(account, secret)
	case Owners:
		for _, login := range r.Logins {
			r.reportOwners(r.digest(login))
		}
	case Unban:
		r.remove(banRow + account)
	case Free:
		r.free(account)
	case Erase:
		r.remove(muteRow + account)
		r.forgetUnlessBanned(account)
	case Bans:
		for _, banned := range r.pageOfBans() {
			r.reportLasting(banRow, banned)
		}
	case Sweep:
		for _, banned := range r.pageOfBans() {
			r.forgetUnlessBanned(banned)
		}
	case Mute:
		r.mute(account)
	case SetMute:
		r.setMute(account)
	case Mutes:
		for _, id := range r.Accounts {
			r.reportLasting(muteRow, id.String())
		}
	default:
		r.err = fmt.Errorf("sanctions: unknown operation %.40q", r.Op)
	}
	return r.answer, r.changes, r.err
}

// lasting returns the sanction of a row, or nil if there is none or it has ended.
func (r *run) lasting(id string) *Terms {
	if terms := r.get(id); terms != nil && terms.Lasts(r.Now) {
		return terms
	}
	return nil
}

func (r *run) report(account string, terms *Terms) {
	if id, err := do.ParseID(account); err == nil {
		r.answer.Entries = append(r.answer.Entries, Entry{Account: id, Terms: terms})
	}
}

func (r *run) reportLasting(kind, account string) {
	if terms := r.lasting(kind + account); terms != nil {
		r.report(account, terms)
	}
}

// reportOwners adds the accounts that once had a login to the answer, and returns them.
func (r *run) reportOwners(digest string) []string {
	owners := r.words(loginRow + digest)
	for _, account := range owners {
		r.report(account, r.lasting(banRow+account))
	}
	return owners
}

// digest returns what is stored in place of a login. It is empty while the table has no key, and so no logins.
func (r *run) digest(login string) string {
	secret := r.get(secretRow)
	if secret == nil {
		return ""
	}

	mac := hmac.New(sha256.New, []byte(secret.Reason))
	mac.Write([]byte(login))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

func (r *run) remember(account, secret string) {
	if len(r.Logins) > 0 && r.get(secretRow) == nil {
		r.changes[secretRow] = &Terms{Reason: secret}
	}

	for _, login := range r.Logins {
		digest := r.digest(login)
		if digests := r.addWord(formerRow+account, digest); len(digests) > maxFormer {
			r.forget(account, digests[0])
		}
		if owners := r.addWord(loginRow+digest, account); len(owners) > maxFormer {
			r.forget(owners[0], digest)
		}
	}

	if r.Terms != nil && r.get(formerRow+account) != nil {
		r.changes[banRow+account] = r.Terms
	}
}

// forget removes a former login of an account. A kept ban goes with the last one.
func (r *run) forget(account, digest string) {
	r.removeWord(loginRow+digest, account)
	r.removeWord(formerRow+account, digest)
	if r.get(formerRow+account) == nil {
		r.remove(banRow + account)
	}
}

func (r *run) forgetAll(account string) {
	for _, digest := range r.words(formerRow + account) {
		r.forget(account, digest)
	}
}

func (r *run) forgetUnlessBanned(account string) {
	if r.lasting(banRow+account) == nil {
		r.forgetAll(account)
	}
}

func (r *run) free(account string) {
	for _, login := range r.Logins {
		digest := r.digest(login)
		for _, owner := range r.reportOwners(digest) {
			r.forget(owner, digest)
		}
	}

	if r.get(formerRow+account) != nil {
		r.report(account, r.lasting(banRow+account))
		r.forgetAll(account)
	}
}

// pageOfBans returns the next accounts that have a kept ban, and notes in the answer where to go on.
func (r *run) pageOfBans() (accounts []string) {
	after := ""
	if !r.Account.IsZero() {
		after = banRow + r.Account.String()
	}

	limit := max(1, r.Limit)
	accounts, r.err = r.table.IDs(banRow, after, limit)
	for i, id := range accounts {
		accounts[i] = strings.TrimPrefix(id, banRow)
	}

	if len(accounts) == limit {
		r.answer.Next, r.err = do.ParseID(accounts[limit-1])
	}
	return accounts
}

func (r *run) mute(account string) {
	old := r.lasting(muteRow + account)
	if old == nil && r.Terms == nil {
		return
	}
	if old != nil && r.Terms != nil && old.Outlasts(*r.Terms) {
		r.answer.Longer = old
		return
	}
	r.setMute(account)
}

// setMute is the one function that writes a mute, for games and for operators.
func (r *run) setMute(account string) {
	r.changes[muteRow+account] = r.Terms
	r.answer.Muted = &Entry{Account: r.Account, Terms: r.Terms}
}
