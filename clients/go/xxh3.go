package brigade

import (
	"encoding/hex"
	"math/bits"
)

// The high 64 bits of the seeded XXH3-128 hash (xxHash 0.8), by which the nodes assign a key to a shard.

const (
	hashedMax = 128 // bytes; XXH3 has other algorithms for longer input, and no client routes such keys

	prime32b = 0x85EBCA77
	prime1   = 0x9E3779B185EBCA87
	prime2   = 0xC2B2AE3D27D4EB4F
	prime3   = 0x165667B19E3779F9
	prime4   = 0x85EBCA77C2B2AE63
)

var secret = func() string {
	bytes, _ := hex.DecodeString("b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221" +
		"b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8" +
		"a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364")
	return string(bytes)
}()

// high64 requires a key of 1 to hashedMax bytes.
func high64(key string, seed uint64) uint64 {
	switch size := len(key); {
	case size > 16:
		return hash17To128(key, seed)
	case size > 8:
		return hash9To16(key, seed)
	case size > 3:
		return hash4To8(key, seed)
	}
	return hash1To3(key, seed)
}

func read32(text string, at int) uint64 {
	return uint64(text[at]) | uint64(text[at+1])<<8 | uint64(text[at+2])<<16 | uint64(text[at+3])<<24
}

func read64(text string, at int) uint64 {
	return read32(text, at) | read32(text, at+4)<<32
}

func avalanche(value uint64) uint64 {
	value = (value ^ value>>37) * 0x165667919E3779F9
	return value ^ value>>32
}

func hash1To3(key string, seed uint64) uint64 {
	size := len(key)
	packed := uint32(key[size-1])<<24 | uint32(size)<<16 | uint32(key[0])<<8 | uint32(key[size>>1])
	value := uint64(bits.RotateLeft32(packed, 13)) ^ ((read32(secret, 8) ^ read32(secret, 12)) - seed)
	value = (value ^ value>>33) * prime2
	value = (value ^ value>>29) * prime3
	return value ^ value>>32
}

func hash4To8(key string, seed uint64) uint64 {
	seed ^= uint64(bits.ReverseBytes32(uint32(seed))) << 32
	packed := read32(key, 0) | read32(key, len(key)-4)<<32
	high, low := bits.Mul64(packed^((read64(secret, 16)^read64(secret, 24))+seed), prime1+4*uint64(len(key)))
	return avalanche(high + 2*low)
}

func hash9To16(key string, seed uint64) uint64 {
	last := read64(key, len(key)-8)
	high, low := bits.Mul64(read64(key, 0)^last^((read64(secret, 32)^read64(secret, 40))-seed), prime1)
	last ^= (read64(secret, 48) ^ read64(secret, 56)) + seed
	high += last + (last&0xFFFFFFFF)*(prime32b-1)
	carry, _ := bits.Mul64((low+uint64(len(key)-1)<<54)^bits.ReverseBytes64(high), prime2)
	return avalanche(carry + high*prime2)
}

func hash17To128(key string, seed uint64) uint64 {
	size := len(key)
	low, high := uint64(size)*prime1, uint64(0)
	for i := (size - 1) / 32; i >= 0; i-- { // mixes 16 bytes from either end into the two sums
		front, back := 16*i, size-16*(i+1)
		low = (low + mix(key, front, 32*i, seed)) ^ (read64(key, back) + read64(key, back+8))
		high = (high + mix(key, back, 32*i+16, seed)) ^ (read64(key, front) + read64(key, front+8))
	}
	return -avalanche(low*prime1 + high*prime4 + (uint64(size)-seed)*prime2)
}

func mix(key string, at, secretAt int, seed uint64) uint64 {
	high, low := bits.Mul64(read64(key, at)^(read64(secret, secretAt)+seed), read64(key, at+8)^(read64(secret, secretAt+8)-seed))
	return high ^ low
}
