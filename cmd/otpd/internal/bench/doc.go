// Package bench is the body of `otpd bench`. It measures parts of the daemon without a game or clients: the core of a
// state server (state.go), the message director and the bus (route.go), and a database (db.go).
//
// A command makes a list of jobs, one for each row of its report. All jobs run in turn, several times, so that a change
// on the machine affects every row. The report has the median and the spread of each value, and can be saved and
// compared with a later report.
//
// The program in the folder bench, at the root of the module, measures whole games.
package bench
