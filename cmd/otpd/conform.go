package main

import (
	"fmt"
	"io"
	"time"

	"github.com/otpd/otpd/cmd/otpd/internal/conform"
	"github.com/otpd/otpd/internal/daemon"
)

// conformCmd is `otpd conform`.
type conformCmd struct {
	Command []string      `arg:"" optional:"" help:"The driver and its arguments, after --. It finds the suite's URL in OTPD_CONFORM. Without one, the suite waits for a driver that you start."`
	Pattern string        `name:"run" placeholder:"PATTERN" help:"Run only the scenarios whose names match this regular expression."`
	Listen  string        `default:"127.0.0.1:0" help:"Address where the driver connects."`
	Timeout time.Duration `default:"30s" help:"How long to wait for the driver, and for each step of a scenario."`
	Write   string        `type:"path" placeholder:"DIR" help:"Run nothing; write the test game's schema, the vectors and the scenarios to this directory."`
}

// Run plays the scenarios. The last line of its output has the totals.
func (c *conformCmd) Run(out io.Writer, notices noticeWriter) error {
	switch {
	case c.Write != "" && (len(c.Command) > 0 || c.Pattern != ""):
		return fmt.Errorf("--write runs nothing: leave out the command and --run: %w", daemon.ErrConfig)
	case c.Write != "":
		return conform.Write(c.Write)
	case c.Timeout <= 0:
		return fmt.Errorf("--timeout=%v: want more than 0: %w", c.Timeout, daemon.ErrConfig)
	}
	scenarios, err := conform.Scenarios(c.Pattern)
	if err != nil {
		return fmt.Errorf("--run: %w: %w", err, daemon.ErrConfig)
	}
	suite, err := conform.Listen(c.Listen, c.Timeout)
	if err != nil {
		return err
	}
	defer suite.Close()
	return suite.Run(untilSignal(), scenarios, c.Command, out, notices)
}
