// Package purse has a condition for each verdict about a mutant.
package purse

func pay(gold, price int) int {
	if price < 0 {
		panic("a negative price")
	}
	if price == 0 {
		return gold
	}
	if price > gold {
		return gold
	}
	return gold - price
}

func change(gold, price int) int {
	for ; ; gold -= price {
		if gold < price {
			return gold
		}
	}
}
