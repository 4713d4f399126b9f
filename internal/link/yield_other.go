//go:build !linux

package link

import "runtime"

// Yielder lets others run. On Linux these include everybody who has something to read.
type Yielder struct{}

// NewYielder returns one, which must be closed.
func NewYielder() *Yielder { return &Yielder{} }

// Yield lets others run.
func (*Yielder) Yield() { runtime.Gosched() }

// Close does nothing.
func (*Yielder) Close() {}
