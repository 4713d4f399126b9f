package lex

// RetiredMark stands among the keywords of a retired field, where it is read as the word Retired.
const (
	Retired     = "retired"
	RetiredMark = "/*3 " + Retired + " */"
)
