// Package accounts serves the Auth UberDOG from accounts in the cluster's database.
//
//	err := errors.Join(auth.Register(registry), accounts.Register(registry))
//	...
//	ud, err := accounts.Serve(repo, accounts.Config{})
//
// All lasting state is in the database: a unique constraint decides which account gets a name, and rows change by
// compare-and-set. So several processes can serve Auth (see package uberdog). Limits and queues are local to each process.
//
// # Passwords
//
// Hashes are argon2id (RFC 9106) in the PHC string form, which contains the parameters. When the configured cost changes,
// older hashes still verify, and are replaced at the next login. Hashing runs on other goroutines, by default one per core, and
// within a memory limit. A login that has to wait is told its place in the queue (event Waiting). If the queue is too long, the
// login is refused with code Overload and told when to try again. An unknown name costs the same work as a known one.
//
// Attempts are limited by name and by address. An attack on a name also keeps its owner from logging in by password, but not
// by token.
//
// # Tokens
//
// A logged-in session can ask for a token, with which another session logs in later: after a lost connection, or the next
// day. That costs one query and no hash. The account keeps only SHA-256 sums. A token ends when it expires, when the password
// changes, by Revoke, or when the account has eight newer ones.
//
// # Guests
//
// With Config.Guests, the call Guest makes an account that has only a token. A guest's tokens do not expire.
// SignUp in the guest's session gives the same account a name and a password, and its tokens end TokenLife later.
//
// # One session per account
//
// Config.Sessions decides what happens when an account logs in that has a session already: the old session ends with reason
// 100, the new login is refused with code Exists, or both stay. The account's row names its session, the holder. The session's
// agent clears that when the session ends; if the agent died as well, the next login finds out within three seconds. Logins of
// one account run one after the other. A session keeps its account for life.
//
// # A player's objects
//
// Config.Objects returns the stored objects that an account has while it is logged in. They are activated before the login is
// answered, and unloaded when the session ends, after their last changes were written.
//
// # Other accounts
//
// A game whose players have accounts elsewhere sets Config.Authenticator: clients then call Enter with a ticket. [Anybody]
// accepts every ticket, for demos and development. A game can also serve auth.Auth with a type of its own, or not at all:
// sessions stay anonymous until an UberDOG or AI establishes them.
//
// Packages oidc and steam have Authenticators, and [Issuers] combines several. With Config.Logins an account can have
// several logins, and a code can replace a forgotten password: see [LoginsConfig].
//
// # Roles
//
// Auth itself knows the roles moderator, admin and banned. An operator makes the first admin with otpd account create. Roles are
// read from the database at each call: see [Of].
//
// # Bans and deletion
//
// Ban gives an account the role banned, with a reason and an end, and ends its sessions. DeleteAccount removes an account and its
// [Belongings].
//
// A belonging hears of that first, if its behaviour has the method OnBeforeErase. OnAccountRenamed gets an account's
// new name. Both are delivered as durable messages: see https://github.com/otpd/otpd/blob/main/docs/games/accounts.md.
package accounts
