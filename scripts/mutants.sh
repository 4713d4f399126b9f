#!/usr/bin/env bash
# Usage: scripts/mutants.sh [PATTERN]
#
# Brings known mistakes back, one at a time, and checks that a test finds each. Every file of testdata/mutants whose name
# matches is a patch below a header with the rule that it breaks and the test that must fail. Each is applied to a copy of
# the tree. The script ends with status 1 if a test passes (LIVES), or if a patch does not fit or compile any more (STALE).
# A test that hangs has found its mutant, unless the machine was too busy: repeat that one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
git ls-files -z --cached --others --exclude-standard |
	while IFS= read -r -d '' file; do if [ -e "$file" ]; then printf '%s\0' "$file"; fi; done |
	tar --null -cf - -T - | tar -xf - -C "$tree"
# A repository of its own takes the patches back: with so little context, their reverse may fit elsewhere.
git -C "$tree" init -q
git -C "$tree" add -A
cd "$tree"

tried=0 found=0
for patch in testdata/mutants/*.patch; do
	name=$(basename "$patch" .patch)
	[[ "$name" =~ ${1:-.} ]] || continue
	field() { sed -n "s/^$1: //p;/^--- /q" "$patch"; }
	read -r package test <<<"$(field Fails)"
	tried=$((tried + 1)) verdict=STALE start=$SECONDS
	if git apply -C0 --whitespace=nowarn "$patch" 2>/dev/null; then
		# Without paths in what is built, the copy uses the build cache of earlier copies. The tested package is not
		# optimized, because compiling it takes longer than its test.
		if OTPD_TEST_ALL=1 GOFLAGS=-trimpath go test -vet=off -gcflags='-N -l -dwarf=false' -ldflags=-w -count=1 \
			-timeout 2m -run "^${test//\//\$/^}\$" "./$package" >out.txt 2>&1; then
			verdict=LIVES
		elif grep -qF 'panic: test timed out' out.txt; then
			verdict=hangs found=$((found + 1))
		elif grep -qF -e "--- FAIL: $test" -e 'panic: ' out.txt; then
			verdict=found found=$((found + 1))
		fi
	fi
	git checkout -q .
	printf '%-8s rule %3d  %-44s %4d s  %s %s\n' "$verdict" "$(field Rule)" "$name" $((SECONDS - start)) "$package" "$test"
done
echo "$tried mutants, $found found"
[ "$tried" -gt 0 ] && [ "$found" = "$tried" ]
