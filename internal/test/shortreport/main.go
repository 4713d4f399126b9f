// Command shortreport reads the output of go test -short -json, so that the next tier need not repeat those tests.
//
//	shortreport         prints the result of each package, and the output of the tests that have not passed
//	shortreport -left   prints "PACKAGE TEST" for each test that is left to make test-integration, in whole or in part
//
// Its exit status says nothing about the tests. That of go test does.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/otpd/otpd/internal/rig/tier"
)

func main() {
	onlyLeft := flag.Bool("left", false, "list the integration tests, and print the results to standard error")
	flag.Parse()

	r := newReport(os.Stdout, io.Discard)
	if *onlyLeft {
		r = newReport(os.Stderr, os.Stdout)
	}
	if err := r.read(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, "shortreport:", err)
		os.Exit(1)
	}
}

// event is a line of go test -json: see go doc cmd/test2json.
type event struct {
	Action, Package, Test, Output string
}

type report struct {
	results, left io.Writer

	output map[string][]event // by package, until that has ended
	fine   map[string]bool    // "PACKAGE TEST" has passed or was skipped
}

func newReport(results, left io.Writer) *report {
	return &report{results: results, left: left, output: map[string][]event{}, fine: map[string]bool{}}
}

func (r *report) read(in io.Reader) error {
	events := json.NewDecoder(in)
	for {
		var e event
		err := events.Decode(&e)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		r.add(e)
	}
}

func (r *report) add(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.results, e.Output)
	case "output":
		r.output[e.Package] = append(r.output[e.Package], e)
		if strings.Contains(e.Output, tier.LeftToIntegration) {
			test, _, _ := strings.Cut(e.Test, "/")
			fmt.Fprintln(r.left, e.Package, test)
		}
	case "pass", "skip", "fail":
		r.fine[e.Package+" "+e.Test] = e.Action != "fail"
		if e.Test == "" {
			r.printPackage(e)
		}
	}
}

// printPackage prints what go test would without -v. A test that has crashed or hung has no result, and is printed too.
func (r *report) printPackage(end event) {
	lines := r.output[end.Package]
	delete(r.output, end.Package)

	for i, line := range lines {
		isResult := i == len(lines)-1
		explains := end.Action == "fail" && !r.fine[line.Package+" "+line.Test]
		if isResult || (explains && !strings.HasPrefix(line.Output, "=== ")) {
			fmt.Fprint(r.results, line.Output)
		}
	}
}
