package accounts

import (
	"bytes"
	"encoding/json"
	"net/http"
	"time"

	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
)

// heldPages is how many pages with entries an export collects before it begins to send. Until then, a failure gets
// its status and its text.
const heldPages = 2

// exportStream sends an export while its ledger is being read, so that its memory does not grow with the entries.
type exportStream struct {
	to      http.ResponseWriter
	export  api.AccountExport // its Ledger has the entries that are not sent yet
	pages   int
	started bool
}

// add takes a page of entries and set-aside values.
func (s *exportStream) add(page *api.AccountExport) error {
	s.export.SetAside = append(s.export.SetAside, page.SetAside...)
	s.export.Ledger = append(s.export.Ledger, page.Ledger...)
	if len(page.Ledger) > 0 {
		s.pages++
	}
	if s.pages <= heldPages {
		return nil
	}

	var text []byte
	separator := ","
	if !s.started {
		head := s.export
		head.SetAside = nil
		head.Ledger = nil
		whole, err := json.Marshal(admin.WithoutNulls(head))
		if err != nil {
			return err
		}

		text = bytes.TrimSuffix(whole, []byte("}"))
		separator = `,"ledger":[`
		s.to.Header().Set("Content-Type", "application/json")
		s.to.Header().Set("Cache-Control", "no-store")
		s.started = true
	}

	for _, entry := range s.export.Ledger {
		text = append(append(text, separator...), entry...)
		separator = ","
	}
	s.export.Ledger = nil
	return s.write(append(text, ' ')) // even an empty page shows that the export goes on
}

// end sends what follows the last entry.
func (s *exportStream) end() error {
	if !s.started {
		return nil
	}

	text := []byte("]")
	if len(s.export.SetAside) > 0 {
		values, err := json.Marshal(s.export.SetAside)
		if err != nil {
			return err
		}
		text = append(append(text, `,"set_aside":`...), values...)
	}
	return s.write(append(text, "}\n"...))
}

// answer returns the result of the handler. A failure after the start breaks the connection, and leaves invalid JSON.
func (s *exportStream) answer(err error) (any, error) {
	if !s.started {
		return s.export, err
	}
	if err != nil {
		_ = http.NewResponseController(s.to).SetWriteDeadline(time.Unix(1, 0)) // a test's recorder has no deadlines
	}
	return admin.Sent{}, nil
}

func (s *exportStream) write(text []byte) error {
	control := http.NewResponseController(s.to)
	_ = control.SetWriteDeadline(time.Now().Add(api.BelongingsTime)) // a test's recorder has no deadlines
	_, err := s.to.Write(text)
	_ = control.Flush() // the next write has the error
	return err
}
