package daemon

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASettingWithoutAValueGetsAWarning(t *testing.T) {
	for _, c := range []struct{ file, variable, flag, want string }{
		{
			file: "interests:\n\n# more\nshards: 1",
			want: "interests: otpd.yaml:2 has no value, so the default applies, permitted",
		},
		{file: "interests: ~", want: "interests: otpd.yaml:2 has no value"},
		{file: "interests: # permitted", want: "interests: otpd.yaml:2 has no value"},
		{file: "admin:", want: `admin: "" turns it off`},
		{file: "no_relocate: null", want: "no_relocate: otpd.yaml:2 has no value"},
		{file: "world:", want: "world: otpd.yaml:2 has no value, so the default applies, always"},
		{file: "version: ${NO_SUCH_VERSION:-}", want: "version: otpd.yaml:2 has no value, because ${NO_SUCH_VERSION:-} is empty"},
		{variable: "OTPD_NO_RELOCATE=", want: "no_relocate: the variable OTPD_NO_RELOCATE is empty"},

		{file: "interests: any"},
		{file: "origins:"},
		{file: `version: ""`},
		{file: "admin: ${NO_SUCH_ADDRESS:-}"},
		{file: "interests:", flag: "--interests=permitted"},
		{file: "interests:", variable: "OTPD_INTERESTS=permitted"},
		{file: "version: ${NO_SUCH_VERSION:-}", flag: "--version=2"},
		{file: "interests: permitted", variable: "OTPD_INTERESTS="},
		{variable: "OTPD_LOG_LEVEL="},
	} {
		t.Run(c.file+c.variable+c.flag, func(t *testing.T) {
			t.Chdir(t.TempDir())
			require.NoError(t, os.WriteFile("otpd.yaml", []byte("dev: true\n"+c.file+"\n"), 0o600))
			if name, value, ok := strings.Cut(c.variable, "="); ok {
				t.Setenv(name, value)
			}
			for range 2 { // otpd run parses its command line twice
				parsed, err := Parse(new(Config), strings.Fields(c.flag), true)
				require.NoError(t, err)
				if c.want == "" {
					require.Empty(t, parsed.Warnings)
					continue
				}
				require.Len(t, parsed.Warnings, 1)
				require.Contains(t, parsed.Warnings[0], c.want)
			}
		})
	}
}
