package messagekind

// MaxSeenFields is how many state fields of a class can have operator=. The row of an operator's message lists them in
// a text of at most MaxText bytes.
const MaxSeenFields = 48
