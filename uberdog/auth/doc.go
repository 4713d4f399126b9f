// Package auth declares the Auth UberDOG, by which clients log in. Package accounts implements it. A game with accounts
// elsewhere, such as a platform's, configures an authenticator there, or serves the class by a type of its own.
//
// Auth can be called before login:
//
//	a, err := client.UberDOG[auth.Auth](c, auth.ID())
//	who, err := a.SignIn.Call(ctx, auth.Login{Name: name, Password: password})
//
// When SignUp or SignIn returns without error, the session is established and bound to the account. See [Auth] for the codes of
// errors. [RetryAfter] returns when to try again after an error that will pass.
//
// A logged-in session can ask for a token, with which another session logs in without the password:
//
//	t, err := a.Token.Call(ctx, auth.TokenRequest{Device: "laptop"})
//	...
//	who, err := a.Resume.Call(ctx, auth.Resumption{Secret: t.Secret})
//
// A game can add the [Logins] UberDOG, for several logins of one account and for forgotten passwords.
package auth
