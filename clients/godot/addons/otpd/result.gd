class_name OtpdResult
extends RefCounted
## The outcome of a call. The generated subclasses have the reply in [code]value[/code].

## Why the call failed, or null.
var error: OtpdError
