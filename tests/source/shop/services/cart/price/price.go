// Package price adds up a cart.
package price

//go:noinline
func Total(items int) int {
	shipping := work(items)
	discount := work(9 * items)
	return shipping - discount
}

//go:noinline
func work(rounds int) (sum int) {
	for i := range rounds {
		sum += i % 7
	}
	return sum
}
