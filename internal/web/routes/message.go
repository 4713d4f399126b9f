package routes

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/textproto"
	"strconv"
	"time"

	"github.com/otpd/otpd/wire"
)

// The limits of one request.
const (
	MaxBody   = 1 << 20          // bytes
	MaxAnswer = 4 << 20          // bytes of its answer, with the header
	Timeout   = 30 * time.Second // from the end of its body to its answer
)

var (
	errBusy     = errors.New("too many requests at once")
	errTooLarge = fmt.Errorf("the answer of a route may have at most %d bytes", MaxAnswer)
)

// NoGame is the reason that [Unavailable] gives while no process serves a route.
const NoGame = "the game is not running"

// Unavailable answers with status 503, and asks the client to try again.
func Unavailable(w http.ResponseWriter, reason string) {
	w.Header().Set("Retry-After", "2")
	http.Error(w, reason, http.StatusServiceUnavailable)
}

// packRequest reads a whole request, whose body comes from body. If that fails, it answers and returns nil.
func packRequest(w http.ResponseWriter, r *http.Request, body io.Reader) *wire.HTTPRequest {
	var content []byte
	var err error
	if body != nil && r.ContentLength <= MaxBody {
		content, err = io.ReadAll(io.LimitReader(body, MaxBody+1))
	}

	switch {
	case r.ContentLength > MaxBody || len(content) > MaxBody:
		http.Error(w, fmt.Sprintf("a body may have at most %d bytes", MaxBody), http.StatusRequestEntityTooLarge)
		return nil
	case errors.Is(err, errBusy):
		Unavailable(w, err.Error())
		return nil
	case err != nil:
		http.Error(w, "the body is incomplete", http.StatusBadRequest)
		return nil
	}

	head := fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.Method, r.URL.RequestURI(), r.Host)
	return &wire.HTTPRequest{Remote: r.RemoteAddr, Head: appendHeader(head, r.Header), Body: content}
}

// unpackRequest returns a request as its handler sees it.
func unpackRequest(m *wire.HTTPRequest) (*http.Request, error) {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(m.Head)))
	if err != nil {
		return nil, err
	}

	r.RemoteAddr = m.Remote
	r.ContentLength = int64(len(m.Body))
	r.Body = http.NoBody
	if len(m.Body) > 0 {
		r.Body = io.NopCloser(bytes.NewReader(m.Body))
	}
	return r, nil
}

// ofConnection are the headers that concern only the connection between client and daemon.
var ofConnection = map[string]bool{
	"Connection": true, "Expect": true, "Host": true, "Keep-Alive": true, "Trailer": true, "Transfer-Encoding": true,
	"Upgrade": true,
}

// appendHeader appends a header and the empty line that ends it.
func appendHeader(b []byte, header http.Header) []byte {
	out := bytes.NewBuffer(b)
	_ = header.WriteSubset(out, ofConnection) // a buffer never fails
	return append(out.Bytes(), "\r\n"...)
}

// parseHeader reads what appendHeader has written.
func parseHeader(b []byte) (http.Header, error) {
	header, err := textproto.NewReader(bufio.NewReader(bytes.NewReader(b))).ReadMIMEHeader()
	return http.Header(header), err
}

// writeResponse sends the answer of a route to its client.
func writeResponse(w http.ResponseWriter, r *http.Request, m *wire.HTTPResponse) {
	header, err := parseHeader(m.Header)
	if err != nil || m.Status < http.StatusOK || m.Status > 999 {
		http.Error(w, "the route has answered with an invalid status or header", http.StatusInternalServerError)
		return
	}

	maps.Copy(w.Header(), header)
	if r.Method != http.MethodHead || len(m.Body) > 0 {
		w.Header().Set("Content-Length", strconv.Itoa(len(m.Body)))
	}
	w.WriteHeader(int(m.Status))

	// The client may be gone. A daemon that stops closes the connection as soon as this has returned.
	_, _ = w.Write(m.Body)
	_ = http.NewResponseController(w).Flush()
}

// recorder is the http.ResponseWriter of a route. It can neither flush nor be hijacked.
type recorder struct {
	header   http.Header
	response wire.HTTPResponse
	written  bool // the header
	overflow bool
}

// record returns what a function answers, or errTooLarge.
func record(answer func(http.ResponseWriter)) (*wire.HTTPResponse, error) {
	w := &recorder{header: http.Header{}}
	answer(w)

	_, err := w.Write(nil)
	return &w.response, err
}

// refusal returns an answer of otpd's own.
func refusal(status int, reason string) *wire.HTTPResponse {
	response, _ := record(func(w http.ResponseWriter) { // it is short
		if status == http.StatusServiceUnavailable {
			Unavailable(w, reason)
		} else {
			http.Error(w, reason, status)
		}
	})
	return response
}

// Header implements http.ResponseWriter.
func (w *recorder) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter. Informational answers are dropped.
func (w *recorder) WriteHeader(status int) {
	if w.written || (status/100 == 1 && status != http.StatusSwitchingProtocols) {
		return
	}

	w.written = true
	w.response.Status = uint32(status)
	w.response.Header = appendHeader(nil, w.header)
}

// Write implements http.ResponseWriter.
func (w *recorder) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.overflow || len(w.response.Header)+len(w.response.Body)+len(p) > MaxAnswer {
		w.overflow = true
		return 0, errTooLarge
	}

	w.response.Body = append(w.response.Body, p...)
	return len(p), nil
}
