package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	// RequestTime is how long a request may take. It is longer than the default timeout of a call.
	RequestTime = 15 * time.Second
	// writeTime is how long a browser may take to read an answer.
	writeTime = 10 * time.Second
	// maxBody has room for the largest value of a field as JSON, and for the one that it replaces.
	maxBody = 8 << 20
)

// Request is a request by an operator whose role allows it. Its context ends after RequestTime.
type Request struct {
	*http.Request
	Operator api.Operator
	Server   *Server
	visit    visit
	Writer   http.ResponseWriter // for a handler that answers with Sent
	CallTime time.Duration       // if not 0, it replaces the timeouts of Auth's calls
}

func (s *Server) serve(route Route, w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), RequestTime)
	defer cancel()
	deadlines := http.NewResponseController(w) // its errors say that a test's recorder has no deadlines
	_ = deadlines.SetReadDeadline(time.Now().Add(RequestTime + writeTime))
	r.Body = http.MaxBytesReader(w, r.Body, cmp.Or(route.MaxBody, maxBody))
	from, _ := ctx.Value(visitKey{}).(visit)
	answer, err := s.handle(route, &Request{Request: r.WithContext(ctx), Server: s, visit: from, Writer: w})
	if _, ok := answer.(Sent); ok {
		return
	}

	_ = deadlines.SetWriteDeadline(time.Now().Add(writeTime))
	switch {
	case err != nil:
		writeError(w, err)
	case answer == nil:
		w.WriteHeader(http.StatusNoContent)
	default:
		writeJSON(w, http.StatusOK, answer)
	}
}

func (s *Server) handle(route Route, r *Request) (answer any, err error) {
	if route.Role != api.RoleAnybody {
		if r.Operator, err = s.identify(r); err != nil {
			return nil, err
		}
	}
	if !route.allows(r.Operator.Role) {
		return nil, Errorf(http.StatusForbidden, "this needs the role %s, and %s has the role %s", route.Role, r.Operator.Name, r.Operator.Role)
	}
	return route.Handle(r)
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	text, err := json.Marshal(WithoutNulls(v))
	if err != nil {
		writeError(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(append(text, '\n')) // whoever asked may be gone
}

// Decode reads the body, which is one JSON value without unknown members.
func (r *Request) Decode(into any) error {
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if err == nil {
		if _, err = d.Token(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			err = errors.New("more follows after the value")
		}
	}
	if tooLong, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return Errorf(http.StatusRequestEntityTooLarge, "the body is longer than %d bytes", tooLong.Limit)
	}
	return Errorf(http.StatusBadRequest, "the body is not the JSON that this route takes: %v", err)
}

// Param returns a wildcard of the path, or else a parameter of the query.
func (r *Request) Param(name string) string {
	if v := r.PathValue(name); v != "" {
		return v
	}
	return r.URL.Query().Get(name)
}

// ID returns a Param that is a DoID.
func (r *Request) ID(name string) (do.ID, error) {
	id, err := ParseID(r.Param(name))
	if err != nil {
		return id, Errorf(http.StatusBadRequest, "%s: %.60q is not the id of an object: write a UUID, or the number of a well-known id", name, r.Param(name))
	}
	return id, nil
}

// ParseID is do.ParseID, but takes 7 for #7, which needs quoting in URLs and shells. It refuses the zero ID.
func ParseID(text string) (do.ID, error) {
	id, err := do.ParseID(text)
	if err != nil {
		id, err = do.ParseID("#" + text)
	}
	if err == nil && id.IsZero() {
		err = do.ErrID
	}
	return id, err
}

// Int returns a Param that is a whole number from least to most, or usual if it is missing.
func (r *Request) Int(name string, usual, least, most int) (int, error) {
	text := r.Param(name)
	if text == "" {
		return usual, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		return 0, Errorf(http.StatusBadRequest, "%s: %.60q is not a number from %d to %d", name, text, least, most)
	}
	return n, nil
}

// Error is an error with its HTTP status.
type Error struct {
	Status int    `json:"status"`
	Text   string `json:"text"`
	Field  string `json:"field,omitempty"` // see api.Error
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an error with a status. Other errors of handlers get the status that fits the wire.Code, database error or
// timeout that they wrap, and otherwise 500.
func Errorf(status int, format string, args ...any) error {
	return &Error{Status: status, Text: fmt.Sprintf(format, args...)}
}

// ErrorOf returns err with its status.
func ErrorOf(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return &Error{e.Status, err.Error(), e.Field}
	}
	return &Error{Status: statusOf(err), Text: err.Error()}
}

// IsNotFound reports whether an error has the status 404.
func IsNotFound(err error) bool { return err != nil && ErrorOf(err).Status == http.StatusNotFound }

func statusOf(err error) int {
	is := func(kinds ...error) bool {
		return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
	}
	switch _, refused := errors.AsType[wire.Code](err); {
	case is(context.DeadlineExceeded, context.Canceled), wire.HasCode(err, wire.Code.OutcomeUnknown):
		return http.StatusGatewayTimeout
	case is(wire.CodeNoObject, wire.CodeGone, database.ErrNotFound):
		return http.StatusNotFound
	case is(wire.CodeConflict):
		return http.StatusConflict
	case wire.HasCode(err, wire.Code.Temporary),
		is(stateserver.ErrStopped, database.ErrUnavailable, database.ErrDenied, database.ErrFull, database.ErrFailed):
		return http.StatusServiceUnavailable
	case refused:
		return http.StatusUnprocessableEntity
	}
	return http.StatusInternalServerError
}

func writeError(w http.ResponseWriter, err error) {
	e := ErrorOf(err)
	if e.Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	writeJSON(w, e.Status, api.Error{Error: e.Text, Field: e.Field})
}

// WithoutNulls returns v with empty slices and maps in the place of nil ones, which JSON would show as null. It copies
// what it changes, because handlers may share their answers.
func WithoutNulls(v any) any {
	if filled, changed := fill(reflect.ValueOf(v)); changed {
		return filled.Interface()
	}
	return v
}

func fill(v reflect.Value) (_ reflect.Value, changed bool) {
	// own replaces v by a shallow copy before its first change.
	own := func() {
		if changed {
			return
		}
		copied := reflect.New(v.Type()).Elem()
		switch copied.Set(v); v.Kind() {
		case reflect.Slice:
			copied.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		case reflect.Pointer:
			copied.Set(reflect.New(v.Type().Elem()))
		}
		v, changed = copied, true
	}
	switch v.Kind() {
	case reflect.Map:
		if v.IsNil() {
			return reflect.MakeMap(v.Type()), true
		}
	case reflect.Pointer:
		if elem, ok := fill(v.Elem()); ok {
			own()
			v.Elem().Set(elem)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).CanInterface() {
				continue
			}
			if field, ok := fill(v.Field(i)); ok {
				own()
				v.Field(i).Set(field)
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 { // such as json.RawMessage
			break
		}
		if v.IsNil() {
			return reflect.MakeSlice(v.Type(), 0, 0), true
		}
		for i := range v.Len() {
			if elem, ok := fill(v.Index(i)); ok {
				own()
				v.Index(i).Set(elem)
			}
		}
	}
	return v, changed
}

// Sent is the answer of a handler that has written its response itself.
type Sent struct{}

// ParseZone parses PARENT/ZONE, or PARENT, for which the zone is nil.
func ParseZone(text string) (parent do.ID, zone *do.Zone, err error) {
	id, number, one := strings.Cut(text, "/")
	n, bad := strconv.ParseUint(number, 10, 32)
	if parent, err = ParseID(id); err != nil || one && bad != nil {
		return parent, nil, Errorf(http.StatusBadRequest,
			"zone: %.60q is neither PARENT/ZONE nor PARENT, where PARENT is the id of an object", text)
	}
	if one {
		zone = new(do.Zone(n))
	}
	return parent, zone, nil
}

// UnlessZero returns the text of an id, location or channel, or nothing.
func UnlessZero[T interface {
	IsZero() bool
	String() string
}](v T) string {
	if v.IsZero() {
		return ""
	}
	return v.String()
}
