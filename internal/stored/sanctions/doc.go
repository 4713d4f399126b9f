// Package sanctions keeps what an account's row cannot: its mute, the external logins that it once had, and its ban
// after it was deleted. The rules are here, and a backend of the database only provides a [Table].
//
// A row's id is its kind, a space, and what it is about:
//
//	secret          the key of the digests, made with the first one
//	login DIGEST    the accounts that once had this login, oldest first
//	former ACCOUNT  the digests of the logins that this account once had, oldest first
//	ban ACCOUNT     the ban that it had when its deletion began
//	mute ACCOUNT    its mute
//
// The rows login and former always mirror each other. The ban of an account that exists is not copied, so however it
// is changed or lifted, the account's former logins follow.
package sanctions
