package sqldb

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"strings"

	"github.com/otpd/otpd/internal/sys/userfile"
)

// checkCertificates refuses a certificate or key that is too large or no text, before the driver reads all of it.
// Other errors are left to the driver, which knows whether it needs the file.
func checkCertificates(address string) error {
	for _, key := range []string{"sslrootcert", "sslcert", "sslkey"} {
		path := urlParameter(address, key)
		if info, err := os.Stat(path); err != nil || info.Mode()&fs.ModeNamedPipe != 0 { // a pipe can be read only once
			continue
		}

		if _, err := userfile.Read(path, userfile.Certificate); errors.Is(err, userfile.ErrWrongFile) {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// urlParameter returns the last value of a key in a URL's query, or else that of its variable, such as PGSSLKEY.
func urlParameter(address, key string) string {
	value := os.Getenv("PG" + strings.ToUpper(key))

	_, query, _ := strings.Cut(address, "?")
	for pair := range strings.SplitSeq(query, "&") {
		if escaped, ok := strings.CutPrefix(pair, key+"="); ok {
			value, _ = url.PathUnescape(escaped) // the driver reports a wrong escape
		}
	}
	return value
}
