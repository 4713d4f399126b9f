// Package errortext decides which part of an error a player may read. A player gets the texts that the game wrote.
// Those of otpd, the standard library and other libraries name files, hosts, tables and ids, and are replaced.
//
// The type of an error says who wrote it. A text that was copied, as with %v, has no type any more, and is recognized
// by the forms that the usual libraries give theirs.
package errortext

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

const (
	// Internal replaces the text of an error that the game has not written.
	Internal = "internal error"

	// hidden replaces a path or an address in a text of the game.
	hidden = "(hidden)"
)

// Public returns the text of err for a player. isOwn reports whether otpd has made an error.
func Public(err error, isOwn func(error) bool) string {
	c := censor{isOwn: isOwn}
	text := Cut(c.text(err))
	for _, name := range c.names {
		if strings.ContainsAny(name, `/\.:`) { // a plain word may mean something else in the game's text
			text = strings.ReplaceAll(text, name, hidden)
		}
	}
	return pathOrAddress.ReplaceAllString(text, "${1}"+hidden)
}

// censor walks through an error and those that it wraps.
type censor struct {
	isOwn func(error) bool
	names []string // the files and hosts of the errors that were replaced
}

func (c *censor) text(err error) string {
	if c.isOwn(err) || isForeign(err) {
		c.noteNames(err)
		return Internal
	}

	text := err.Error()
	for _, part := range parts(err) {
		public := c.text(part)
		if public == Internal && strings.HasPrefix(text, "ai: ") {
			return Internal
		}
		text = strings.Replace(text, part.Error(), public, 1)
	}
	return Cut(text)
}

// parts returns the errors that err wraps.
func parts(err error) (all []error) {
	switch e := err.(type) {
	case interface{ Unwrap() error }:
		all = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		all = slices.Clone(e.Unwrap())
	}
	return slices.DeleteFunc(all, func(part error) bool { return part == nil })
}

// noteNames collects what the text around an error may repeat, as in fmt.Errorf("read %s: %w", path, err).
func (c *censor) noteNames(err error) {
	switch e := err.(type) {
	case *fs.PathError:
		c.names = append(c.names, e.Path)
	case *os.LinkError:
		c.names = append(c.names, e.Old, e.New)
	case *url.Error:
		c.names = append(c.names, e.URL)
	case *net.DNSError:
		c.names = append(c.names, e.Name)
	case *net.OpError:
		if e.Addr != nil {
			c.names = append(c.names, e.Addr.String())
		}
	}

	for _, part := range parts(err) {
		c.noteNames(part)
	}
}

// plainTypes are those whose text is from the caller of errors.New, errors.Join or fmt.Errorf.
var plainTypes = []reflect.Type{
	reflect.TypeOf(io.EOF),
	reflect.TypeOf(errors.Join(io.EOF)),
	reflect.TypeOf(fmt.Errorf("%w", io.EOF)),
	reflect.TypeOf(fmt.Errorf("%w%w", io.EOF, io.EOF)),
}

// sentinels are common errors of the standard library that have a plain type.
var sentinels = []error{
	io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, context.Canceled,
	fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrClosed,
}

// isForeign reports whether a library has written the text of err.
func isForeign(err error) bool {
	t := reflect.TypeOf(err)
	if slices.Contains(plainTypes, t) {
		return slices.Contains(sentinels, err)
	}

	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return isLibrary(t.PkgPath(), build())
}

var build = sync.OnceValue(func() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return new(debug.BuildInfo)
})

// isLibrary reports whether a package is neither the game's nor otpd's. The game is the main module, and the modules
// that it takes from folders, by a workspace or by replace.
func isLibrary(pkg string, info *debug.BuildInfo) bool {
	pkg = strings.TrimSuffix(pkg, "_test")
	within := func(module string) bool { return pkg == module || strings.HasPrefix(pkg, module+"/") }
	if pkg == "" || slices.ContainsFunc([]string{"main", "command-line-arguments", "github.com/otpd/otpd"}, within) {
		return false
	}

	for _, m := range info.Deps {
		if within(m.Path) {
			if m.Replace != nil {
				m = m.Replace
			}
			return m.Version != "" && m.Version != "(devel)"
		}
	}

	host, _, _ := strings.Cut(pkg, "/")
	isStandard := !strings.Contains(host, ".")
	return isStandard && !within(info.Main.Path)
}

// fileOperations begin the text of an fs.PathError or an os.LinkError.
const fileOperations = `(open|openat|read|write|close|seek|sync|l?stat|mkdir|mkdirat|chdir|chmod|chown|truncate|` +
	`remove|unlinkat|rename|link|symlink|readlink|readdir|readdirent|createtemp|fork/exec)`

// copied matches the beginning of the text of a library's error.
var copied = regexp.MustCompile(strings.Join([]string{
	`\b(Get|Head|Post|Put|Patch|Delete|Connect|Options|Trace|parse) \\?"[^"]*://`,
	`\b` + fileOperations + ` (\.{0,2}/|[A-Za-z]:\\)[^\n]*?: `,
	`\b` + fileOperations + ` \S*[/\\.]\S[^\n:]*: (permission denied|file exists|is a directory|not a directory|` +
		`file already closed|read-only file system|no space left on device|input/output error|too many open files)`,
	`\b` + fileOperations + ` [^\n:]+: (no such file or directory|file does not exist|The system cannot find)`,
	`\b(dial|read|write|listen|accept) (tcp|udp|unix)[46]?\b`,
	`\blookup \S+( on \S+)?: (no such host|server misbehaving|i/o timeout|[Tt]emporary failure)`,
	"\\bfailed to connect to `",
	`\b(ERROR|FATAL|PANIC): [^\n]*\(SQLSTATE `,
	`\b(json: (cannot|unsupported|unknown|invalid|error)|x509: |tls: |sql: |exec: \\?"|strconv\.\w+: )`,
	`\binvalid character '.{1,6}' (looking for|after (top-level|object|array|decimal)|in (\w+ )?literal|in exponent)`,
	`\bunexpected end of JSON input|\bno rows in result set`,
	`(?m:^|: )repository: `,
}, "|"))

// Cut replaces the rest of a text from where an error of otpd or of a library was copied into it.
func Cut(text string) string {
	at := copied.FindStringIndex(text)
	if at == nil {
		return text
	}

	if strings.HasPrefix(text[at[0]:], ": ") {
		at[0] += len(": ")
	}
	return text[:at[0]] + Internal
}

// pathOrAddress matches what a text of the game must not show, and the character before it.
var pathOrAddress = regexp.MustCompile(`(^|[\s"'(=])(?:` + strings.Join([]string{
	`(?:/[\w.@~-]+){2,}`,
	`[A-Za-z]:\\[^\s"':]+`,
	`\w+://[^\s/@]+@[^\s"')]+`, // a URL with a user, and perhaps a password
	`\w+://` + hostAndPort + `[^\s"')]*`,
	hostAndPort,
}, "|") + `)`)

// hostAndPort needs four digits after a name, which may also be that of an item with its count.
const hostAndPort = `(?:(?:\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-fA-F:]*:[0-9a-fA-F:]*\]):\d+|` +
	`(?:localhost|[a-z][a-z0-9-]*(?:\.[a-z][a-z0-9-]*)+):\d{4,5}\b)`
