package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"time"
)

const viteProgram = "node_modules/vite/bin/vite.js"

func usesVite() bool {
	configs, _ := filepath.Glob("vite.config.*") // the pattern is valid
	return len(configs) > 0
}

// runVite runs Vite's development server behind the page, until ctx ends or it fails. It always returns an error.
func runVite(ctx context.Context, p *page, out io.Writer) error {
	if _, err := exec.LookPath("node"); err != nil {
		return errors.New("this game's page needs Node.js: install it from https://nodejs.org")
	}
	if !exists(viteProgram) {
		fmt.Fprintln(out, "Running npm install. The page opens when that is done.")
		if output, err := command(ctx, "npm", "install", "--prefer-offline", "--no-audit", "--no-fund").CombinedOutput(); err != nil {
			return failure("npm install has failed", output, err)
		}
	}
	free, err := listen(0)
	if err != nil {
		return err
	}
	free.close()
	host, port, _ := net.SplitHostPort(free.addr)
	cmd := command(ctx, "node", viteProgram, "--host", host, "--port", port, "--strictPort", "--logLevel", "warn", "--clearScreen", "false")
	cmd.Env = append(cmd.Environ(), "VITE_PORT="+port)
	if _, err := cmd.StdinPipe(); err != nil { // Vite exits when its input ends
		return err
	}
	vite := startChild(cmd, out, "")
	look := time.NewTicker(50 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-vite.done:
			return failure("Vite has exited", []byte(vite.output()), vite.err)
		case <-look.C:
			if conn, err := net.Dial("tcp", free.addr); err == nil {
				_ = conn.Close() // it has carried nothing
				look.Stop()
				p.setFiles(proxyTo(free.addr))
				fmt.Fprintln(out, "Vite is running.")
			}
		}
	}
}

func proxyTo(addr string) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
	return proxy
}
