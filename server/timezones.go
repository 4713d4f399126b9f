package server

// A game's image often has no time zones, so time.LoadLocation would fail only in production.
import _ "time/tzdata"
