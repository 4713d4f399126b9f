// Package action plays a small action game in a test world, and compares what players draw with what counts on the
// server: after outages, in thinned crowds, under slow ticks, and with arrows.
package action
