// Package receipt names the transactions by which an operator adds to objects.
//
// The database commits a transaction only once, and stores its outcome record together with its rows. If the id of the
// transaction follows from the addition and the object, that record is a receipt: whoever repeats the addition, and
// whenever, cannot change the object again. docs/development/consistency.md has the steps.
package receipt
