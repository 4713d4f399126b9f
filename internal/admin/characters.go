package admin

// account returns the account of the player that an operator has named.
func (r *Request) account(text string) (account, error) {
	return r.server.findAccount(r.Context(), text)
}

// player is account for routes that also take the id of a session, or no text for everybody.
func (r *Request) player(text string) (player, error) {
	return r.server.player(r.Context(), text)
}
