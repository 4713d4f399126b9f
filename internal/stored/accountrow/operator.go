package accountrow

import (
	"math"

	"github.com/otpd/otpd/do"
)

// OperatorPartition marks the channels of operators, by which Auth tells their calls from the game's. No object and no
// AI has it in its id.
const OperatorPartition do.Partition = math.MaxUint16
