// Package poison runs a game in real processes, under a supervisor, with a durable message or a job that hangs or
// crashes whichever process runs it. It has only tests.
package poison
