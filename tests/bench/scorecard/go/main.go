// Shop is a web application with chi, SQLite, html/template and goldmark, profiled by pyroscope-go.
// The variable FAULT switches one of its faults on. With JOB_PAGES, it exports that many pages and exits.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/go-chi/chi/v5"
	"github.com/grafana/pyroscope-go"
)

var fault = os.Getenv("FAULT")

var page = template.Must(template.New("page").Parse(`<h1>Products</h1>
{{range .}}<article><a href="/products/{{.Slug}}">{{.Name}}</a> <b>{{.Cents}}</b>{{.Description}}</article>
{{end}}`))

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	check(err)
	return n
}

func traceRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		labels := []string{"span_name", r.Method + " " + r.URL.Path, "span_id", fmt.Sprintf("%016x", rand.Uint64())}
		if tenant := r.FormValue("tenant"); tenant != "" {
			labels = append(labels, "tenant", tenant)
		}
		pyroscope.TagWrapper(r.Context(), pyroscope.Labels(labels...), func(ctx context.Context) { next.ServeHTTP(w, r.WithContext(ctx)) })
	})
}

func showProducts(w http.ResponseWriter, r *http.Request) {
	rememberVisit()
	cacheThumbnail()
	go watchPrice(r.Context().Done())
	check(page.Execute(w, catalog(number(r.FormValue("page")), r.FormValue("tenant"))))
}

func listProducts(w http.ResponseWriter, r *http.Request) {
	products := catalog(number(r.FormValue("page")), r.FormValue("tenant"))
	loadStock(products)
	check(json.NewEncoder(w).Encode(products))
}

func checkout(http.ResponseWriter, *http.Request) { orders.append() }

func showShipping(w http.ResponseWriter, _ *http.Request) { w.Write(quoteShipping()) }

func showDuty(w http.ResponseWriter, _ *http.Request) { w.Write(quoteDuty()) }

func reserve(_ http.ResponseWriter, r *http.Request) {
	reserveStock(number(r.FormValue("page")))
	mails <- struct{}{}
}

func exportCatalog(pages int) {
	for n := range pages {
		check(json.NewEncoder(io.Discard).Encode(catalog(n%pageCount, "")))
	}
}

func main() {
	openStock()
	runtime.SetMutexProfileFraction(1)
	runtime.SetBlockProfileRate(10_000)
	profiler, err := pyroscope.Start(pyroscope.Config{
		ApplicationName: os.Getenv("PYROSCOPE_APPLICATION_NAME"),
		ServerAddress:   os.Getenv("PYROSCOPE_SERVER_ADDRESS"),
		UploadRate:      time.Duration(number(os.Getenv("UPLOAD_SECONDS"))) * time.Second,
		ProfileTypes: append(pyroscope.DefaultProfileTypes, pyroscope.ProfileMutexCount, pyroscope.ProfileMutexDuration,
			pyroscope.ProfileBlockCount, pyroscope.ProfileBlockDuration, pyroscope.ProfileGoroutines),
	})
	check(err)
	defer profiler.Stop()
	if pages := os.Getenv("JOB_PAGES"); pages != "" {
		exportCatalog(number(pages))
		return
	}

	startMailers()
	router := chi.NewRouter()
	router.Use(traceRequests)
	router.Get("/products", showProducts)
	router.Get("/api/products", listProducts)
	router.Get("/checkout", checkout)
	router.Get("/shipping", showShipping)
	router.Get("/duty", showDuty)
	router.Get("/reserve", reserve)
	go func() { check(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), router)) }()

	stopped, release := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer release()
	<-stopped.Done()
}
