// Package logins tests linked logins, reset codes, and the expiry of guests and groups, in whole worlds with a clock
// of their own. It has only tests.
package logins
