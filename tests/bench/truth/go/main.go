// Shop is a small web application with chi, html/template and goldmark, profiled by pyroscope-go.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"html/template"
	"log"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/go-chi/chi/v5"
	"github.com/grafana/pyroscope-go"
	"github.com/yuin/goldmark"
)

const pageSize = 60

var page = template.Must(template.New("page").Parse(`<h1>Products</h1>
{{range .}}<article><a href="/products/{{.ID}}">{{.Name}}</a> <b>{{.Cents}}</b>{{.Description}}</article>
{{end}}`))

type product struct {
	ID, Cents   int
	Name        string
	Description template.HTML
}

// price returns the lowest price of all discount tiers.
func price(id int) int {
	lowest := 100_000
	for tier := 1; tier <= 1000; tier++ {
		lowest = min(lowest, 500+(id*7919+tier*104729)%(9000+tier))
	}
	return lowest
}

func describe(id int) template.HTML {
	var html strings.Builder
	text := fmt.Sprintf("A **sturdy** lamp, [model %d](/models/%d).\n\n* brass & glass\n* *two* bulbs\n", id, id)
	if err := goldmark.Convert([]byte(text), &html); err != nil {
		log.Print(err)
	}
	return template.HTML(html.String())
}

func catalog(r *http.Request) (products []product) {
	number, _ := strconv.Atoi(chi.URLParam(r, "page"))
	for id := number * pageSize; id < (number+1)*pageSize; id++ {
		products = append(products, product{id, price(id), fmt.Sprintf("Lamp <%d>", id), describe(id)})
	}
	slices.SortFunc(products, func(a, b product) int { return cmp.Compare(a.Cents, b.Cents) })
	return products
}

func showProducts(w http.ResponseWriter, r *http.Request) {
	if err := page.Execute(w, catalog(r)); err != nil {
		log.Print(err)
	}
}

func listProducts(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(catalog(r)); err != nil {
		log.Print(err)
	}
}

func main() {
	config := pyroscope.Config{
		ApplicationName: os.Getenv("PYROSCOPE_APPLICATION_NAME"),
		ServerAddress:   os.Getenv("PYROSCOPE_SERVER_ADDRESS"),
	}
	if os.Getenv("PROFILE_MEMORY") == "" {
		config.ProfileTypes = []pyroscope.ProfileType{pyroscope.ProfileCPU}
	}
	profiler, err := pyroscope.Start(config)
	if err != nil {
		log.Fatal(err)
	}
	defer profiler.Stop()

	router := chi.NewRouter()
	router.Get("/products/{page}", showProducts)
	router.Get("/api/products/{page}", listProducts)
	go func() { log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), router)) }()

	stopped, release := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer release()
	<-stopped.Done()
}
