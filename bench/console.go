//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/bench/world"
)

// watch does what an operator's console does, until stop is called: each second it asks for the map, all objects on it, the costs, and the
// messages of one zone. stop returns the error of the first request that failed.
func (t *trial) watch(ctx context.Context) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		var err error
		var trace struct{ Cursor string }
		root := url.PathEscape(world.ID().String())
		for tick := time.Tick(time.Second); err == nil; {
			select {
			case <-tick:
			case <-ctx.Done():
			}
			for _, path := range []string{"/map", "/map/" + root, "/costs"} {
				if err == nil {
					err = t.poll(ctx, path, nil)
				}
			}
			if err == nil {
				err = t.poll(ctx, "/trace?zone="+root+"/1&cursor="+trace.Cursor, &trace)
			}
		}
		if ctx.Err() != nil {
			err = nil
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

// poll asks the admin API. Without answer the body is not parsed, which would take time from the players on this core.
func (t *trial) poll(ctx context.Context, path string, answer any) error {
	key, err := os.ReadFile(filepath.Join(t.dir, "admin.key"))
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+t.profiles["daemon"]+"/api/v1"+path, nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(key)))
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer got.Body.Close()
	switch {
	case got.StatusCode != http.StatusOK:
		return fmt.Errorf("console: %s: %s", path, got.Status)
	case answer != nil:
		return json.NewDecoder(got.Body).Decode(answer)
	}
	_, err = io.Copy(io.Discard, got.Body)
	return err
}
