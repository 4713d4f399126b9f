package repository

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"runtime"
	"strconv"
	"sync/atomic"
	"unsafe"

	"github.com/otpd/otpd/do"
)

// loopOwner knows, in dev mode, which goroutine is the repository's loop, so that touching objects on another one is an error.
type loopOwner struct {
	dev       bool
	goroutine atomic.Uint64
	sched     *scheduler
	onLoop    [64]atomic.Uint64 // places in the stacks of coroutines: see OnLoop
}

// goroutineID is the number of the running goroutine, from the first line of its stack: "goroutine 7 [running]:".
func goroutineID() uint64 {
	var buf [64]byte
	b := buf[:runtime.Stack(buf[:], false)]
	b = bytes.TrimPrefix(b, []byte("goroutine "))
	if i := bytes.IndexByte(b, ' '); i > 0 {
		b = b[:i]
	}
	n, _ := strconv.ParseUint(string(b), 10, 64)
	return n
}

// OwnLoop makes the calling goroutine the loop.
func (l *loopOwner) OwnLoop() { l.ownLoop(goroutineID()) }

func (l *loopOwner) owner() *loopOwner { return l }

// ownLoop makes a goroutine the loop; 0: there is none.
func (l *loopOwner) ownLoop(goroutine uint64) { l.goroutine.Store(goroutine) }

// OnLoop reports, in dev mode, whether the calling goroutine is the loop, or runs a handler of it.
func (l *loopOwner) OnLoop() bool {
	loop := l.goroutine.Load()
	if !l.dev || loop == 0 {
		return false
	}
	// goroutineID takes many microseconds, and handlers ask all the time. One that has asked from the same place in its stack is the
	// same goroutine, unless its stack has moved since, and another one has got that memory and asks from the very same depth.
	var here byte
	handler := l.sched.running.Load()
	place := uint64(uintptr(unsafe.Pointer(&here))) ^ handler<<47
	known := &l.onLoop[place*0x9e3779b97f4a7c15>>58]
	if handler != 0 && known.Load() == place {
		return true
	}
	me := goroutineID()
	if me == handler {
		known.Store(place)
	}
	return me == loop || me == handler
}

// CheckLoop fails, in dev mode, when the caller is not on the loop. The error has both stacks.
func (l *loopOwner) CheckLoop(verb string, id do.ID) error {
	loop := l.goroutine.Load()
	if !l.dev || loop == 0 || l.OnLoop() {
		return nil
	}
	return fmt.Errorf("repository: %s %s: %w: use Do\n\nthe caller:\n%s\nthe loop:\n%s", verb, id, ErrOffLoop, stackOf(goroutineID()), stackOf(loop))
}

// handlerStack is the stack of the running handler, or of the loop itself.
func (l *loopOwner) handlerStack() []byte {
	return stackOf(cmp.Or(l.sched.running.Load(), l.goroutine.Load()))
}

// stackOf is the stack of a goroutine.
func stackOf(id uint64) []byte {
	var buf []byte
	for size := 1 << 20; len(buf) == cap(buf) && size <= 64<<20; size *= 8 { // a busy process has thousands of goroutines
		buf = make([]byte, size)
		buf = buf[:runtime.Stack(buf, true)]
	}
	head := []byte("goroutine " + strconv.FormatUint(id, 10) + " ")
	for part := range bytes.SplitSeq(buf, []byte("\n\n")) {
		if bytes.HasPrefix(part, head) {
			return append(bytes.Clone(part), '\n')
		}
	}
	return []byte("(ended)\n")
}

// Assigning a map or slice does not copy it. If a game gives one to two objects, a handler of either changes both. That looks like a stray
// change, but needs other advice.

// strayError describes the change of an object that the handler did not use.
func (a *Handler) strayError(o *Object, changed *do.Field) error {
	if other, f := a.sharesWith(o, changed); other != nil {
		return fmt.Errorf("repository: %s has changed %s of %s, too, which shares a map, slice or pointer with %s of %s: give each object its own copy, with maps.Clone or slices.Clone",
			a.name(), changed.Name, o, f.Name, other)
	}
	return fmt.Errorf("repository: %s has set %s of %s, through a pointer from outside the handler: Find it in the handler, or pass it to Change, so that it is saved with the rest",
		a.name(), changed.Name, o)
}

// sharesWith returns an object of the handler, and its field, that shares memory with a field of o. It returns nil if there is none.
func (a *Handler) sharesWith(o *Object, changed *do.Field) (*Object, *do.Field) {
	own := map[uintptr]bool{}
	eachReference(o.goValue(changed), func(address uintptr) { own[address] = true })
	if len(own) == 0 {
		return nil, nil
	}
	for other := range a.involved() {
		if other == o || other.Instance == nil {
			continue
		}
		for _, f := range other.Class.Fields() {
			shared := false
			if eachReference(other.goValue(f), func(address uintptr) { shared = shared || own[address] }); shared {
				return other, f
			}
		}
	}
	return nil, nil
}

// goValue returns a state field of the Go object, or the zero Value.
func (o *Object) goValue(f *do.Field) reflect.Value {
	if f.Kind != do.FieldState {
		return reflect.Value{}
	}
	class := o.Instance.GoType()
	member, ok := class.FieldByName(f.Name)
	if !ok || member.Tag.Get("do") == "" { // a behaviour hides it
		return reflect.Value{}
	}
	v, _ := reflect.ValueOf(o.Instance.Target()).Elem().FieldByIndexErr(member.Index)
	return v
}

// eachReference calls fn with an address for each map, slice and pointer in a value. Slices of one array have the same end, wherever they
// begin. Unexported members are no part of a value.
func eachReference(v reflect.Value, fn func(address uintptr)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && v.Type().Elem().Size() > 0 {
			fn(v.Pointer())
			eachReference(v.Elem(), fn)
		}
	case reflect.Map:
		if !v.IsNil() {
			fn(v.Pointer())
		}
		for _, entry := range v.Seq2() {
			eachReference(entry, fn)
		}
	case reflect.Slice:
		if size := uintptr(v.Cap()) * v.Type().Elem().Size(); size > 0 {
			fn(v.Pointer() + size - 1)
		}
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			eachReference(v.Index(i), fn)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if member := v.Type().Field(i); member.IsExported() && member.Tag.Get("do") != "-" {
				eachReference(v.Field(i), fn)
			}
		}
	}
}
