package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// hostingGuide hands out the code blocks of docs/games/hosting.md, by the heading above them.
type hostingGuide struct {
	blocks map[string][]string
	unused map[string]bool
}

func readHostingGuide(t *testing.T) *hostingGuide {
	text, err := os.ReadFile("../../docs/games/hosting.md")
	require.NoError(t, err)

	g := &hostingGuide{blocks: map[string][]string{}, unused: map[string]bool{}}
	for _, section := range regexp.MustCompile(`(?m)^#+ `).Split(string(text), -1) {
		heading, _, _ := strings.Cut(section, "\n")
		for _, block := range tutorialBlock.FindAllStringSubmatch(section, -1) {
			g.blocks[heading] = append(g.blocks[heading], block[2])
			g.unused[block[2]] = true
		}
	}
	return g
}

func (g *hostingGuide) block(heading string, index int) string {
	text := g.blocks[heading][index]
	delete(g.unused, text)
	return text
}

// rentedServer is a folder that stands in for a Linux server. It plays the parts of scp, sudo and systemctl.
type rentedServer struct {
	t    *testing.T
	root string
	home *project
	env  []string // of the game's next start
	game *process
}

var systemFolder = regexp.MustCompile(`/(opt|var|etc|usr)/`)

var freeServerPorts = []string{"OTPD_LISTEN=127.0.0.1:0", "OTPD_BUS=127.0.0.1:0", "OTPD_ADMIN=127.0.0.1:0"}

func rentServer(t *testing.T) *rentedServer {
	s := &rentedServer{t: t, root: t.TempDir(), home: emptyProject(t)}
	require.NoError(t, os.MkdirAll(s.rooted("/etc/systemd/system"), 0o700))
	require.NoError(t, os.MkdirAll(s.rooted("/usr/local/bin"), 0o700))

	s.home.env = append([]string{
		pathWith(s.rooted("/usr/local/bin")), "SYSTEMD_UNIT_PATH=" + s.rooted("/etc/systemd/system"),
		"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_SESSION_TOKEN=", // not those of whoever runs the test
		"AWS_ENDPOINT_URL=", "AWS_ENDPOINT_URL_S3=", "AWS_REGION=",
	}, freeServerPorts...)
	return s
}

// rooted moves the paths in a text into the server's folder.
func (s *rentedServer) rooted(text string) string {
	return systemFolder.ReplaceAllString(text, s.root+"$0")
}

// upload runs the commands that build a game and copy it to the server.
func (s *rentedServer) upload(game *project, commands string) {
	local := strings.NewReplacer("scp ", "cp ", "play.example.com:", "'"+s.home.dir+"'")
	for line := range strings.Lines(commands) {
		game.command(local.Replace(strings.TrimSpace(line)))
	}
}

// run runs commands on the server, all as the test's own user, and returns their output.
func (s *rentedServer) run(commands string) (output string) {
	oneUser := strings.NewReplacer("sudo ", "", "-o mygame -g mygame ", "")

	for line := range strings.Lines(oneUser.Replace(commands)) {
		switch line = strings.TrimSpace(line); line {
		case "useradd --system mygame":
		case "systemctl enable --now mygame", "systemctl start mygame":
			s.start()
		case "systemctl stop mygame":
			s.stop()
		case "systemctl restart mygame":
			s.stop()
			s.start()
		default:
			require.NotRegexp(s.t, "systemctl|useradd", line, "this would change the real machine")
			output += s.home.sh(s.rooted(line)).succeeds().out.String()
		}

		if strings.HasSuffix(line, "/etc/systemd/system/") { // the game's commands read the unit, too
			path := s.rooted("/etc/systemd/system/mygame.service")
			require.NoError(s.t, os.WriteFile(path, []byte(s.rooted(s.unit())), 0o600))
		}
	}
	return output
}

func (s *rentedServer) unit() string {
	text, err := os.ReadFile(s.rooted("/etc/systemd/system/mygame.service"))
	require.NoError(s.t, err)
	return string(text)
}

func (s *rentedServer) verifyUnit() {
	path := filepath.Join(s.t.TempDir(), "mygame.service")
	require.NoError(s.t, os.WriteFile(path, []byte(s.unit()), 0o600))

	verify := start(s.t, nil, "systemd-analyze", "verify", path).succeeds()
	require.Empty(s.t, verify.out.String()+verify.errs.String())
}

func (s *rentedServer) start() {
	command := strings.Fields(regexp.MustCompile(`(?m)^ExecStart=(.*)`).FindStringSubmatch(s.unit())[1])
	var env []string
	for _, line := range regexp.MustCompile(`(?m)^Environment=(.*)`).FindAllStringSubmatch(s.unit(), -1) {
		env = append(env, line[1])
	}
	secrets, _ := os.ReadFile(s.rooted("/etc/mygame.env")) // the file is optional
	env = slices.Concat(s.home.env, env, strings.Fields(string(secrets)))
	s.game = start(s.t, slices.Concat(env, freeServerPorts, s.env), command[0], append(command[1:], "--drain=1s")...)
}

func (s *rentedServer) stop() {
	if !s.game.ended() {
		s.game.signal(syscall.SIGTERM).succeeds()
	}
}

// restartWith restarts the game with another otpd.yaml and other environment variables.
func (s *rentedServer) restartWith(settings string, env ...string) {
	s.stop()
	require.NoError(s.t, os.WriteFile(s.rooted("/opt/mygame/otpd.yaml"), []byte(settings), 0o600))
	s.env = env
	s.start()
}

// addr waits until the game is ready, and returns its address on loopback.
func (s *rentedServer) addr() string {
	s.game.says(`"ready"`)
	require.NotContains(s.t, s.game.out.String(), "dev mode")

	addr := s.game.file(s.rooted("/var/lib/mygame/client.addr"))
	return "127.0.0.1" + addr[strings.LastIndex(addr, ":"):]
}

// behindNginx starts nginx as docs/operations/proxy.md configures it.
func (s *rentedServer) behindNginx() *nginx {
	n := newNginx(s.t)
	n.serve(map[string]string{"/game/": "http://" + s.addr()})
	return n
}

// behindCaddy starts Caddy with a site of the manual, on loopback and without a certificate. It returns the URL.
func (s *rentedServer) behindCaddy(site string) string {
	_, directives, _ := strings.Cut(site, "\n")
	config := "{\nadmin off\nauto_https off\n}\nhttp://:0 {\nbind 127.0.0.1\n" +
		strings.Replace(directives, "127.0.0.1:7198", s.addr(), 1)

	dir := s.t.TempDir()
	file := filepath.Join(dir, "Caddyfile")
	require.NoError(s.t, os.WriteFile(file, []byte(config), 0o600))

	env := []string{"XDG_CONFIG_HOME=" + dir, "XDG_DATA_HOME=" + dir}
	caddy := start(s.t, env, "caddy", "run", "--adapter=caddyfile", "--config="+file)
	caddy.says("serving initial configuration")

	bound := regexp.MustCompile(`"actual_address":"(.*?)"`).FindStringSubmatch(caddy.errs.String())
	require.NotNil(s.t, bound)
	return "http://" + bound[1]
}
