package messagekind

// The hooks of accounts. Each is a kind of message that no class declares: a behaviour only has its On method, and otpd
// sends it.
const (
	BeforeErase    = "BeforeErase"
	AccountRenamed = "AccountRenamed"
)

// HookMark returns the name of the empty class by which a schema says that the objects of a class have a hook. So a
// process can send the hook without the Go types of the game, also while the program with the method is down.
func HookMark(class, hook string) string { return class + "_On" + hook }
