module flamestore.test/lines

go 1.25.0
