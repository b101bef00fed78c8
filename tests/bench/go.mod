module flamestore.test/bench

go 1.25.0
