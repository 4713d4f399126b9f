package typescript

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTilesAgreeWithGo(t *testing.T) {
	const script = `
		const number = bits => Buffer.from(bits, 'hex').readDoubleBE()
		const bits = value => Buffer.from(Float64Array.of(value).buffer).reverse().toString('hex')
		const text = p => bits(p.X) + ' ' + bits(p.Y)

		let walls
		return input.map(line => {
			const [question] = line.split(' = ')
			const [verb, ...words] = question.split(' ')
			if (verb === 'world') walls = (x, y) => words[y & 7][x & 7] === '#'
			if (verb !== 'slide' && verb !== 'ray') return line

			const [X, Y, x, y, radius] = words.map(number)
			if (verb === 'slide') return question + ' = ' + text(otpd.slide(walls, { X, Y }, { X: x, Y: y }, radius))

			const { end, clear } = otpd.ray(walls, { X, Y }, { X: x, Y: y })
			return question + ' = ' + text(end) + (clear ? ' clear' : ' blocked')
		})`

	vectors, err := os.ReadFile("../../tiles/testdata/vectors.txt")
	require.NoError(t, err)

	var got []string
	inNode(t, Tiles, script, strings.Split(string(vectors), "\n"), &got)
	require.Equal(t, string(vectors), strings.Join(got, "\n"))
}
