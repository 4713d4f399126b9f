package storedargs

// EncodeMessage returns the JSON of the argument of a message.
func EncodeMessage(arg any) ([]byte, error) { return Encode(arg) }

// DecodeMessage reads the result of EncodeMessage into what arg points to. A value that has no place in the argument is
// an error, because it may be somebody's goods.
func DecodeMessage(stored string, arg any) error {
	_, err := Reader{Of: "message", Strict: true}.Decode(stored, arg)
	return err
}
