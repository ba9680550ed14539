package brigade

import (
	"crypto/sha256"
	"fmt"
	"math"
	"strconv"
)

// Keys and costs, written as a node accepts them.

const (
	keyMax     = 64 << 10 // bytes of one argument that a node accepts
	keptPrefix = 256      // bytes of a longer key that stay readable, so that a user's `keys: ["eu:*"]` still matches
	micro      = 1_000_000
	microMax   = 1 << 60
)

// keyWord ends a key that is too long for a node in its SHA-256.
func keyWord(key string) string {
	if len(key) <= keyMax {
		return key
	}
	return fmt.Sprintf("%s#%x", key[:keptPrefix], sha256.Sum256([]byte(key)))
}

// costWord rounds up to a millionth, as POST /v1/acquire does. What is no valid cost is passed on, for the node to refuse.
func costWord(cost float64) string {
	exact := float64(cost * micro) // the conversion forbids a fused multiply-add, which would round differently
	if !(exact >= 0 && exact <= microMax) {
		return strconv.FormatFloat(cost, 'e', -1, 64)
	}
	if cost == math.Trunc(cost) {
		return strconv.FormatInt(int64(cost), 10)
	}
	rounded := math.Round(exact)
	if math.Abs(exact-rounded) >= 1e-3 { // 0.1 * 1e6 may come out a hair above 100000, which is not a finer amount
		rounded = math.Ceil(exact)
	}
	return fmt.Sprintf("%d.%06d", int64(rounded)/micro, int64(rounded)%micro)
}
