#!/usr/bin/env bash
# Usage: scripts/lint.sh go | c | shell | python | pages
#
# Checks new code: Go lines, and files of the other languages, that were added since the commit in .golangci.yml.
# Files that are not committed yet count, too. A linter that is not on PATH is installed into the user's cache folder.
#
#   go      golangci-lint
#   c       cppcheck, and the compiler's warnings for the native library
#   shell   shellcheck
#   python  ruff and mypy
#   pages   oxlint and tsc, for the pages of templates and examples
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
templates=cmd/otpd/internal/scaffold/templates

since=$(sed -n 's/^ *new-from-rev: //p' .golangci.yml)
if ! git cat-file -e "$since^{commit}" 2>/dev/null; then
	echo "lint.sh: commit $since tells what is new, and is missing: use a clone, or run git fetch --unshallow" >&2
	exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# find_new PATHSPEC... sets the array files to the new files that match. A file that was only moved is not new.
find_new() {
	git diff -z --name-only --find-renames --diff-filter=A "$since" -- "$@" >"$work/new"
	git ls-files -z --others --exclude-standard -- "$@" >>"$work/new"

	files=()
	while IFS= read -r -d '' file; do
		files+=("$file")
	done <"$work/new"
}

lint_go() {
	# It refuses code for a newer Go than built it, so this Go builds it.
	go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run --allow-parallel-runners ./...
}

lint_c() {
	local cppcheck
	cppcheck=$(command -v cppcheck || bash scripts/conda.sh cppcheck bin/cppcheck cppcheck Cppcheck)

	find_new '*.c'
	"$cppcheck" --quiet --error-exitcode=1 --std=c11 --library=posix --enable=warning,performance,portability \
		-I cmd/libotpd "${files[@]}"
	cc -fsyntax-only -Wall -Wextra -Wshadow -Wconversion -Werror cmd/libotpd/*.c cmd/libotpd/testdata/*.c

	find_new '*.c' '*.h'
	if grep -nE '.{121}' "${files[@]}"; then
		echo "these lines have more than 120 columns" >&2
		return 1
	fi
}

lint_shell() {
	local shellcheck
	shellcheck=$(command -v shellcheck || bash scripts/conda.sh shellcheck bin/shellcheck shellcheck ShellCheck)

	find_new '*.sh'
	"$shellcheck" .ci/run scripts/test.sh "${files[@]}"
}

lint_python() {
	find_new '*.py'
	if [ ${#files[@]} = 0 ]; then
		return
	fi

	local python file
	python=$(bash scripts/panda3d.sh) # it comes with ruff and mypy
	"$python" -m ruff check --no-cache --line-length 120 --extend-select B,E501,I,UP,SIM "${files[@]}"
	"$python" -m ruff format --no-cache --line-length 120 --diff "${files[@]}"

	# mypy refuses two files of the same name in one run. Tests need no types.
	export MYPYPATH=clients/python
	find_new '*.py' ':!clients/python/test/*'
	for file in "${files[@]}"; do
		"$python" -m mypy --strict --follow-imports=silent --cache-dir="$work/mypy" "$file"
	done
}

# scaffold TEMPLATE FOLDER makes a game, and installs its packages.
scaffold() {
	if ! [ -x "$work/otpd" ]; then
		go build -o "$work/otpd" ./cmd/otpd
	fi
	"$work/otpd" new "$2" --template "$1" --otpd "$root" >/dev/null

	if [ -e "$2/package.json" ]; then
		(cd "$2" && npm install --silent --no-audit --no-fund)
	fi
}

# check_types NAME FOLDER FILE... runs tsc in the folder of a game. Only errors in the given files count, since the
# folder may also have older ones without types.
check_types() {
	local name=$1 folder=$2 config=tsconfig.json file failed=0
	shift 2
	if ! [ -e "$folder/$config" ]; then
		config=jsconfig.json
	fi
	if ! [ -e "$folder/$config" ]; then
		echo "$name has a new page, and needs a tsconfig.json like that of examples/sandbox" >&2
		return 1
	fi

	folder=$(cd "$folder" && pwd -P)
	(cd "$folder" && tsc --project "$config" --allowJs --checkJs --strict --noEmit --pretty false --listFiles) \
		>"$work/tsc" || true

	for file in "$@"; do
		if ! grep -qxF "$folder/$file" "$work/tsc"; then
			echo "$name/$file is not checked: include it in $config" >&2
			failed=1
		fi
	done

	# An error without a file, or in the configuration, means that nothing was checked.
	if printf '%s(\n' "$@" "$config" | grep -F -f - "$work/tsc" || grep '^error' "$work/tsc"; then
		echo "$name has type errors" >&2
		failed=1
	fi
	return $failed
}

# No linter reads a script that is written into a page, so a new page loads its scripts from files.
refuse_inline_scripts() {
	local file failed=0
	find_new 'examples/*.html' "$templates/*.html"

	for file in "${files[@]}"; do
		if tr '\n' ' ' <"$file" | grep -oi '<script[^>]*>' | grep -viE 'src=|importmap|json'; then
			echo "$file has an inline script: move it to a file, where it is checked" >&2
			failed=1
		fi
	done
	return $failed
}

lint_pages() {
	refuse_inline_scripts

	local patterns=() extension
	for extension in js jsx mjs ts tsx mts; do
		patterns+=("examples/*.$extension" "$templates/*.$extension")
	done
	find_new "${patterns[@]}" ':!*/public/*.tsx' ':!*/testdata/*.tsx' # those are tilesets of Tiled
	if [ ${#files[@]} = 0 ]; then
		return
	fi

	cp clients/typescript/package*.json "$work"
	(cd "$work" && npm ci --silent --no-audit --no-fund)
	PATH=$work/node_modules/.bin:$PATH
	oxlint --deny-warnings "${files[@]}"

	local game file own folder template
	for game in examples/* "$templates"/*; do
		own=()
		for file in "${files[@]}"; do
			if [[ $file == "$game"/* ]]; then
				own+=("${file#"$game"/}")
			fi
		done
		if [ ${#own[@]} = 0 ]; then
			continue
		fi

		folder=$game
		if [[ $game == "$templates"/* ]]; then
			template=$(basename "$game")
			folder=$work/game-$template
			scaffold "${template/_common/world}" "$folder"
		fi
		check_types "$game" "$folder" "${own[@]}"
	done
}

case ${1:-} in
go) lint_go ;;
c) lint_c ;;
shell) lint_shell ;;
python) lint_python ;;
pages) lint_pages ;;
*)
	echo "usage: scripts/lint.sh go | c | shell | python | pages" >&2
	exit 2
	;;
esac
