module flamestore.test/pgo

go 1.25.0
