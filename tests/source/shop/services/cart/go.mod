module example.org/cart

go 1.25.0
