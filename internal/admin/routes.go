package admin

import (
	"net/http"

	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/admin/console"
)

// Route is a line in the table of routes.
type Route struct {
	Method  string
	Path    string   // below api.Prefix, a pattern of http.ServeMux
	Role    api.Role // the least that may use it
	Summary string   // a sentence for the reference
	// Handle returns the answer, which is sent as JSON; nil is status 204. See Errorf for the status of an error.
	Handle func(*Server, *Request) (any, error)
}

// Subject is a group of routes, and the questions that these ask of other daemons.
type Subject struct {
	Title     string // a heading in the reference
	Routes    []Route
	Questions []question
}

// Subjects returns the table of routes.
func Subjects() []Subject {
	return []Subject{
		daemonSubject(),
		objectSubject(),

		// The players.
		playerSubject(),
		accountSubject(),

		// The world as a whole.
		watchSubject(),
		historySubject(),

		operatorSubject(),
	}
}

func (s *Server) register() {
	for _, subject := range Subjects() {
		for _, route := range subject.Routes {
			s.mux.HandleFunc(route.Method+" "+api.Prefix+route.Path, func(w http.ResponseWriter, r *http.Request) { s.serve(route, w, r) })
		}
		for _, q := range subject.Questions {
			if s.questions[q.name()] != nil {
				panic("admin: two questions have the name " + q.name())
			}
			s.questions[q.name()] = q
		}
	}
	s.mux.Handle(console.Path, console.Handler())
	s.mux.HandleFunc("GET /{$}", toConsole)
	s.mux.HandleFunc("GET /console", toConsole)
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, Errorf(http.StatusNotFound, "this daemon has no route %s %s", r.Method, r.URL.Path))
	})
}

// toConsole redirects by a relative address, which keeps a prefix that a proxy has removed. http.Redirect would make it absolute.
func toConsole(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Location", "."+console.Path)
	w.WriteHeader(http.StatusFound)
}

func daemonSubject() Subject {
	return Subject{Title: "Daemons", Routes: []Route{
		{"GET", "/status", api.RoleViewer, "The daemons and AI processes, as `otpd status --json` prints them.", (*Server).status},
	}}
}

func (s *Server) status(r *Request) (any, error) { return s.Status(r.Context()), nil }
