// Package work has a hot call. It imports nothing, so a build with a profile does not compile the standard library.
package work

// mix is too large to be inlined without a profile.
func mix(x uint64) uint64 {
	for range 4 {
		x = (x ^ x>>30 ^ x<<7 ^ x>>11) * 0xbf58476d1ce4e5b9
		x = (x ^ x>>27 ^ x<<9 ^ x>>13) * 0x94d049bb133111eb
		x = (x ^ x>>31 ^ x<<5 ^ x>>17) * 0x9e3779b97f4a7c15
		x = (x ^ x>>29 ^ x<<3 ^ x>>19) * 0xff51afd7ed558ccd
		x = (x ^ x>>33 ^ x<<1 ^ x>>23) * 0xc4ceb9fe1a85ec53
		x = (x ^ x>>32 ^ x<<2 ^ x>>21) * 0xd6e8feb86659fd93
	}
	return x
}

//go:noinline
func Run(rounds int) uint64 {
	x := uint64(1)
	for range rounds {
		x = mix(x)
	}
	return x
}
