// Package resend keeps the frames that one side of a client link has sent and the other has not acknowledged. After the
// connection was lost they are sent again on the next one, and the stream goes on as if nothing had happened.
package resend
