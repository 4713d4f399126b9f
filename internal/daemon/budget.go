package daemon

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/otpd/otpd/wire"
)

// parseBudget turns the setting budget into the Budget and FindBudgets of a clientagent.Config.
func parseBudget(text string) (bytes int, find bool, err error) {
	switch text {
	case "", "auto", "0":
		return 0, true, nil
	case "off":
		return 0, false, nil
	}

	number, kilo := strings.CutSuffix(strings.ToLower(text), "kb")
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 32)
	if kilo {
		n *= 1000
	}
	if err != nil || n < wire.MinBudget {
		return 0, false, fmt.Errorf("%q is not auto, off, or at least %d bytes a second, as in 32000 or 32kB",
			text, wire.MinBudget)
	}
	return int(n), true, nil
}
