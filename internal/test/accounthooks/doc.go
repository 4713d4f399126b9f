// Package accounthooks tests OnBeforeErase and OnAccountRenamed in whole worlds with a clock of their own. It has only
// tests.
package accounthooks
