package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// whichDaemon are the flags of commands that talk to a daemon on this machine.
type whichDaemon struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file; only data is read."`
	Data       string `default:"otpd-data" env:"OTPD_DATA" path:"" help:"The daemon's data directory."`
}

func (w *whichDaemon) find() (*running, error) {
	if os.Getenv("OTPD_URL") != "" {
		Notef("this command ignores OTPD_URL, and asks the daemon that uses %s", w.Data)
	}
	return findDaemon(w.Data)
}

// running is the daemon that uses a data directory.
type running struct{ data, admin, key string }

func findDaemon(data string) (*running, error) {
	admin, key, err := FindAdmin(data)
	if err != nil {
		return nil, err
	}
	return &running{data, admin, key}, nil
}

// request sends a request to the admin port, and reads the answer into into. It returns false if there is none.
func (r *running) request(ctx context.Context, method, path string, into any) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+r.admin+path, nil)
	if err != nil {
		return false, err
	}
	req.Header.Set("Authorization", "Bearer "+r.key)
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req) // without a proxy
	if err != nil {
		return false, err
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusOK:
		if text, ok := into.(io.Writer); ok {
			_, err := io.Copy(text, resp.Body)
			return true, err
		}
		return true, json.NewDecoder(resp.Body).Decode(into)
	case http.StatusNoContent:
		return false, nil
	}
	why, _ := io.ReadAll(resp.Body)
	return false, errors.New(cmp.Or(strings.TrimSpace(string(why)), resp.Status))
}

// adminTime limits the time for an answer of the admin port, for which a partition may have to move.
const adminTime = 15 * time.Second

// AdminPages returns a function that reads a page, such as /metrics, from the daemon that uses a data directory.
func AdminPages(data string) (func(ctx context.Context, path string, into any) error, error) {
	r, err := findDaemon(data)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, path string, into any) error {
		_, err := r.request(ctx, http.MethodGet, path, into)
		return err
	}, nil
}
