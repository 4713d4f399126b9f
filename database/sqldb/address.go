package sqldb

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const percentEncode = "percent-encode special characters in the password and other parts: @ as %40, / as %2F, ? as %3F, & as %26, = as %3D, % as %25, space as %20"

var (
	errAmbiguous = errors.New("it is unclear where the password in the URL ends: " + percentEncode)
	errNoURL     = errors.New("the URL cannot be parsed: " + percentEncode)
)

// parseAddress parses the URL of a PostgreSQL database. Its errors do not quote the URL: in a malformed one, any part may belong
// to the password.
func parseAddress(address string) (*pgxpool.Config, error) {
	if ambiguous(address) {
		return nil, errAmbiguous
	}
	config, err := pgxpool.ParseConfig(address)
	if err == nil {
		dialer, err := keepAlive(config.ConnConfig.RuntimeParams)
		if dialer != nil {
			config.ConnConfig.DialFunc = dialer.DialContext
		}
		return config, err
	}
	parse, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return nil, err
	}
	bare := *parse
	bare.ConnString = ""
	why := strings.TrimPrefix(bare.Error(), "cannot parse ``: ")
	if strings.HasPrefix(why, "failed to parse as") { // the rest quotes the part at fault
		return nil, errNoURL
	}
	return nil, errors.New(why)
}

// freeText lists the parameters whose values may contain an unescaped @.
var freeText = []string{
	"user", "password", "dbname", "database", "host", "role", "options", "application_name", "search_path", "krbspn",
	"passfile", "service", "servicefile", "sslcert", "sslkey", "sslpassword", "sslrootcert",
}

// ambiguous reports whether the driver might take a piece of the password for a host or a database, and so send it to a name
// server and print it in errors. The driver ends the password at the first @, and sees no password if a / comes before that.
func ambiguous(address string) bool {
	_, rest, ok := strings.Cut(address, "://")
	if !ok {
		return false
	}
	mayHavePassword := strings.Contains(rest[:strings.LastIndex(rest, "@")+1], ":")
	if i := strings.IndexAny(rest, "@/"); i >= 0 && rest[i] == '@' {
		_, query, _ := strings.Cut(rest[:i], "?")
		if slices.ContainsFunc(strings.Split(query, "&"), isFreeText) {
			return true // host?password=a@b
		}
		rest = rest[i+1:]
	}
	if !mayHavePassword {
		return false
	}
	place, query, _ := strings.Cut(rest, "?")
	return strings.Contains(place, "@") || slices.ContainsFunc(strings.Split(query, "&"), func(pair string) bool {
		return strings.Contains(pair, "@") && !isFreeText(pair)
	})
}

// isFreeText reports whether key=value sets one of freeText.
func isFreeText(pair string) bool {
	key, _, ok := strings.Cut(pair, "=")
	key, err := url.PathUnescape(key)
	return ok && err == nil && slices.Contains(freeText, key)
}
