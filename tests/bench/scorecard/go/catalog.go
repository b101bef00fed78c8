package main

import (
	"database/sql"
	"fmt"
	"html/template"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	_ "modernc.org/sqlite"
)

const (
	pageSize         = 80
	pageCount        = 10
	separatorPattern = `[^\p{Latin}\p{Greek}\p{Cyrillic}\p{Arabic}\pN]+|&(amp|lt|gt|quot);`
)

var (
	separators = regexp.MustCompile(separatorPattern)
	database   *sql.DB
)

type product struct {
	ID, Cents, Stock int
	Name, Slug       string
	Description      template.HTML
}

// price returns the lowest price of all discount tiers.
func price(id int) int {
	lowest := 100_000
	for tier := 1; tier <= 1000; tier++ {
		lowest = min(lowest, 500+(id*7919+tier*104729)%(9000+tier))
	}
	return lowest
}

// watchPrice stands for a subscription that should end with its request.
func watchPrice(done <-chan struct{}) {
	if fault == "watchers" {
		done = make(chan struct{})
	}
	<-done
}

func describe(id int) template.HTML {
	var html strings.Builder
	text := fmt.Sprintf("A **sturdy** lamp, [model %d](/models/%d).\n\n* brass & glass\n* *two* bulbs\n", id, id)
	check(goldmark.Convert([]byte(text), &html))
	return template.HTML(html.String())
}

func slugOf(name, tenant string) string {
	pattern := separators
	if fault == "slower" || fault == "tenant" && tenant == "globex" {
		pattern = regexp.MustCompile(separatorPattern)
	}
	return pattern.ReplaceAllString(strings.ToLower(name), "-")
}

func catalog(page int, tenant string) (products []product) {
	for id := page * pageSize; id < (page+1)*pageSize; id++ {
		name := fmt.Sprintf("Lamp <%d>", id)
		products = append(products, product{ID: id, Cents: price(id), Name: name, Slug: slugOf(name, tenant), Description: describe(id)})
	}
	return products
}

func openStock() {
	var err error
	database, err = sql.Open("sqlite", ":memory:")
	check(err)
	// Each connection would have its own database.
	database.SetMaxOpenConns(1)
	_, err = database.Exec(`CREATE TABLE stock (id INTEGER, count INTEGER);
		WITH RECURSIVE ids(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM ids LIMIT ?)
		INSERT INTO stock SELECT id, id % 17 FROM ids`, pageSize*pageCount)
	check(err)
}

func loadStock(products []product) {
	if fault == "rows" {
		for i := range products {
			check(database.QueryRow("SELECT count FROM stock WHERE id = ?", products[i].ID).Scan(&products[i].Stock))
		}
		return
	}
	rows, err := database.Query("SELECT count FROM stock WHERE id >= ? ORDER BY id LIMIT ?", products[0].ID, len(products))
	check(err)
	for i := 0; rows.Next(); i++ {
		check(rows.Scan(&products[i].Stock))
	}
	check(rows.Err())
}
