package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// completionCmd is `otpd completion`.
type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"For bash and zsh: source <(otpd completion SHELL). For fish: otpd completion fish | source"`
}

// The scripts ask the program itself, so they never get out of date. Where it has no word, the shell offers files.
var completionScripts = map[string]string{
	"bash": `_otpd() {
	COMPREPLY=($(compgen -W "$("$1" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}")" -- "$2"))
}
complete -o default -F _otpd otpd
`,
	"zsh": `_otpd() {
	local -a choices=(${(f)"$($words[1] complete -- "${(@)words[2,CURRENT]}")"})
	compadd -a choices || _files
}
compdef _otpd otpd
`,
	"fish": `complete -c otpd -a '(otpd complete -- (commandline -opc)[2..-1] (commandline -ct | string collect --allow-empty))'
`,
}

// Run prints the script.
func (c *completionCmd) Run(out io.Writer) error {
	_, err := io.WriteString(out, completionScripts[c.Shell])
	return err
}

// completeCmd is `otpd complete`.
type completeCmd struct {
	Words []string `arg:"" optional:"" help:"The command line without the program, up to the word that is being typed."`
}

// Run prints the words that begin like the last one, one on each line.
func (c *completeCmd) Run(k *kong.Context, out io.Writer) error {
	if len(c.Words) == 0 {
		return nil
	}
	node, typed := k.Model.Node, c.Words[len(c.Words)-1]
	var valueOf *kong.Flag // the flag whose value is being typed
	for _, word := range c.Words[:len(c.Words)-1] {
		if word == "=" { // bash makes it a word of its own
			continue
		}
		valueOf = nil
		if i := slices.IndexFunc(node.Flags, func(f *kong.Flag) bool { return word == "--"+f.Name && !f.IsBool() }); i >= 0 {
			valueOf = node.Flags[i]
		} else if i := slices.IndexFunc(node.Children, func(n *kong.Node) bool { return n.Name == word }); i >= 0 {
			node = node.Children[i]
		}
	}
	for _, word := range wordsAt(node, valueOf, strings.HasPrefix(typed, "-")) {
		if word != "" && strings.HasPrefix(word, typed) {
			fmt.Fprintln(out, word)
		}
	}
	return nil
}

func wordsAt(node *kong.Node, valueOf *kong.Flag, flags bool) (words []string) {
	switch {
	case valueOf != nil:
		return valueOf.EnumSlice()
	case flags:
		for _, f := range slices.Concat(node.AllFlags(true)...) {
			words = append(words, "--"+f.Name)
		}
		return words
	}
	for _, n := range node.Children {
		if !n.Hidden {
			words = append(words, n.Name)
		}
	}
	for _, p := range node.Positional {
		words = append(words, p.EnumSlice()...)
	}
	return words
}
