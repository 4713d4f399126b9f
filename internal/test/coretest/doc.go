// Package coretest is the small game that the tests of aicore and clientcore share: its classes, its behaviours, and a log of
// what their handlers heard.
package coretest
