package dev

import (
	"bytes"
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
	"regexp"
	"time"

	"github.com/otpd/otpd/internal/relay"
)

const viteProgram = "node_modules/vite/bin/vite.js"

func usesVite() bool {
	configs, _ := filepath.Glob("vite.config.*") // the pattern is valid
	return len(configs) > 0
}

// runVite runs Vite's development server behind the page, until ctx ends or it fails. It always returns an error. shared says that other
// devices get the page, too.
func runVite(ctx context.Context, p *page, out io.Writer, shared bool) error {
	if _, err := exec.LookPath("node"); err != nil {
		return errors.New("this game's page needs Node.js: install it from https://nodejs.org")
	}
	if !exists(viteProgram) {
		fmt.Fprintln(out, "Running npm install. The page opens when that is done.")
		if output, err := command(ctx, "npm", "install", "--prefer-offline", "--no-audit", "--no-fund").CombinedOutput(); err != nil {
			return failure("npm install has failed", output, err)
		}
	}
	if shared {
		return buildByVite(ctx, p, out)
	}
	free, err := relay.Listen(localhost, 0)
	if err != nil {
		return err
	}
	free.Close()
	addr := free.Addr()
	host, port, _ := net.SplitHostPort(addr)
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
			return failure("Vite has exited", []byte(vite.output()), vite.Err)
		case <-look.C:
			if conn, err := net.Dial("tcp", addr); err == nil {
				_ = conn.Close() // it has carried nothing
				look.Stop()
				p.setFiles(proxyTo(addr))
				fmt.Fprintln(out, "Vite is running.")
			}
		}
	}
}

// buildByVite has Vite build the page after each change, and serves the result. Vite's server must not be shared: it hands out any file of
// the game's folder, such as the keys in otpd-data, and starts an editor on request.
func buildByVite(ctx context.Context, p *page, out io.Writer) error {
	folder, err := filepath.Abs(filepath.Join(buildDir, "vite"))
	if err != nil {
		return err
	}
	cmd := command(ctx, "node", viteProgram, "build", "--watch", "--mode", "development", "--minify", "false",
		"--outDir", folder, "--emptyOutDir", "--logLevel", "info", "--clearScreen", "false")
	cmd.Env = append(cmd.Environ(), "NODE_ENV=development", "NO_COLOR=1")
	vite := startChild(cmd, viteLog{out, p, folderHandler(folder)}, "")
	<-vite.done
	return failure("Vite has exited", []byte(vite.output()), vite.Err)
}

// viteLog takes the lines of Vite's builds, and shows the page when one is complete.
type viteLog struct {
	out   io.Writer
	page  *page
	files http.Handler
}

// viteProgress matches the lines that every build has.
var viteProgress = regexp.MustCompile(`^(\s*$|vite v|watching for|build started|transforming|rendering chunks|computing gzip|✓ \d+ modules|\S*otpd-data)`)

func (l viteLog) Write(line []byte) (int, error) {
	switch {
	case viteProgress.Match(line):
		return len(line), nil
	case bytes.Contains(line, []byte("built in ")):
		l.page.setFiles(l.files)
		l.page.reload()
		_, err := fmt.Fprintln(l.out, "Vite has built the page.")
		return len(line), err
	}
	return l.out.Write(line)
}

func proxyTo(addr string) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
	return proxy
}
