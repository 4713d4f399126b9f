#!/bin/sh
# build.sh DIR PROGRAM [COMMIT] builds or installs one program of the benchmark in DIR. It runs in the root of a checkout.
set -eu
dir=$1 program=$2 commit=${3:-}
mkdir -p "$dir"

# An earlier commit runs today's bench/game and bench/lobby. If it lacks ai.TickEach, the game gets a Tick in its place.
if [ -n "$commit" ]; then
	if [ ! -d "$dir/src" ]; then
		git archive -o "$dir/src.tar" "$commit"
		mkdir "$dir/src"
		tar -xf "$dir/src.tar" -C "$dir/src"
	fi
	rm -rf "$dir/src/bench/game" "$dir/src/bench/lobby" "$dir/src/bench/world"
	cp -r bench/game bench/lobby bench/world "$dir/src/bench"
	cd "$dir/src"
	if ! grep -q '^func TickEach' ai/*.go; then
		sed -i 's/ai\.TickEach(/tickEach(/' bench/game/main.go
		cat >>bench/game/main.go <<-'END'
			func tickEach[T any](repo *ai.Repository, period time.Duration, fn func(context.Context, *T, time.Duration) error) {
				repo.Tick(period, func(ctx context.Context, dt time.Duration) (err error) {
					for _, o := range ai.FindAll[T](repo) {
						err = errors.Join(err, fn(ctx, o, dt))
					}
					return err
				})
			}
		END
	fi
fi

# change FILE FROM TO edits the copy of a file of the template.
change() {
	grep -Eq "$2" "$dir/$1.txt" || { echo "the template's $1 has no '$2': adapt bench/build.sh" >&2 && exit 1; }
	sed -Ei "s/$2/$3/" "$dir/$1.txt"
}

case $program in
colyseus)
	mkdir -p "$dir/colyseus"
	cp bench/colyseus/package.json bench/colyseus/server.mjs "$dir/colyseus"
	cd "$dir/colyseus"
	npm install --no-audit --no-fund --ignore-scripts --prefer-offline
	;;
template)
	# The game of otpd new gets a larger map and lets many guests in from one address. Its avatars start near the middle, so they are
	# spread out as by world.Spot with world.TemplateArea.
	src=$PWD/cmd/otpd/internal/scaffold/templates/world
	cp "$src/game.go" "$dir/game.go.txt"
	cp "$src/main.go" "$dir/main.go.txt"
	change game.go 'edge += [0-9]+' 'edge = 250'
	change game.go 'coins += [0-9]+' 'coins = 1000'
	change game.go 'Cols: [0-9]+, Rows: [0-9]+' 'Cols: 33, Rows: 33'
	change game.go '\) OnGenerate\(' ') stepAside('
	change main.go 'Guests: true' 'Guests: true, AddressBurst: -1'
	cat >"$dir/spread.go.txt" <<-'END'
		package main

		import "math"

		var avatars float64

		func (a *AvatarAI) OnGenerate() {
			r := math.Sqrt(avatars * 68 / math.Pi)
			sin, cos := math.Sincos(avatars * math.Pi * (3 - math.Sqrt(5)))
			a.Body.X, a.Body.Y, avatars = float32(r*cos), float32(r*sin), avatars+1
		}
	END
	echo "{\"Replace\": {\"$src/game.go\": \"$dir/game.go.txt\", \"$src/main.go\": \"$dir/main.go.txt\", \"$src/spread.go\": \"$dir/spread.go.txt\"}}" >"$dir/overlay.json"
	go build -overlay "$dir/overlay.json" -o "$dir/template" "$src"
	;;
otpd) go build -o "$dir/otpd" ./cmd/otpd ;;
*) go build -o "$dir/$program" "./bench/$program" ;;
esac
