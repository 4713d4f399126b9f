package do_test

import (
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"
)

func TestChatIsAboutWhatClientsSend(t *testing.T) {
	for field, want := range map[string]string{
		"Hear(string) ownrecv chat;":                "chat needs clsend or ownsend",
		"string Draft ram ownsend chat; //! latest": "chat cannot be latest",
	} {
		_, err := ParseSchema([]byte("dclass A {\n" + field + "\n};"))
		require.ErrorContains(t, err, want)
	}
}
