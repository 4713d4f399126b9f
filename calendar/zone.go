package calendar

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // a game's variables call MustZone, also in an image without time zones
)

// MustZone returns the time zone with a name such as "Europe/Berlin" or "UTC", and panics if there is none. It works
// on a machine without time zones, also for the variables of a package.
func MustZone(name string) *time.Location {
	zone := findZone(name)
	if zone == nil {
		panic(fmt.Sprintf(`calendar: there is no time zone %q: use a name such as "Europe/Berlin" or "UTC"`, name))
	}
	return zone
}

// PlayerZone returns the time zone that a player has named, or UTC if there is no such zone. Any text is safe to pass.
// Unlike time.LoadLocation, it reads a zone only once, and never returns that of the server.
func PlayerZone(name string) *time.Location {
	if zone := findZone(name); zone != nil {
		return zone
	}
	return time.UTC
}

// zoneName matches the names of the IANA database. It leaves out other spellings of their paths, and the other files
// that systems keep beside them, such as localtime and right/UTC.
var zoneName = regexp.MustCompile(`^[A-Z][\w+-]{0,31}(/[A-Z][\w+-]{0,31}){0,2}$`)

// loadedZones has the *time.Location of each name that was found. Its keys are in lower case, so that it stays small
// on a file system that ignores case.
var loadedZones sync.Map

// findZone returns nil if no zone has the name.
func findZone(name string) *time.Location {
	if !zoneName.MatchString(name) || name == "Local" {
		return nil
	}

	key := strings.ToLower(name)
	loaded, _ := loadedZones.Load(key)
	if zone, ok := loaded.(*time.Location); ok && zone.String() == name {
		return zone
	}

	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil
	}
	loadedZones.Store(key, zone)
	return zone
}

func checkZone(zone *time.Location) {
	if zone == nil {
		panic(`calendar: the time zone is nil: use time.UTC, or calendar.MustZone("Europe/Berlin")`)
	}
}
