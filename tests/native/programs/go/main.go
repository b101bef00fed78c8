// Shop works until it is killed. It uses enough of the standard library for 10,000 sampled addresses.
package main

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"go/format"
	"io"
	"math/big"
	"regexp"
	"sort"
	"text/template"
	"time"
)

//go:embed main.go
var source []byte

type order struct {
	Customer string    `json:"customer" xml:"customer,attr"`
	Prices   []float64 `json:"prices" xml:"price"`
	At       time.Time `json:"at"`
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func convert[From, To any](all []From, one func(From) To) (converted []To) {
	for _, value := range all {
		converted = append(converted, one(value))
	}
	return converted
}

func work(round int) {
	words := regexp.MustCompile(fmt.Sprintf(`(?i)\b([a-f]\w{%d,}|go/\pL+)\b`, round%5)).FindAll(must(format.Source(source)), 8)
	orders := convert(words, func(word []byte) order {
		return order{string(word), []float64{float64(round) / 7, 1e-9}, time.Unix(int64(round), 0)}
	})
	sort.Slice(orders, func(a, b int) bool { return orders[a].Customer < orders[b].Customer })
	var parsed any
	var first order
	must(0, json.Unmarshal(must(json.MarshalIndent(orders, "", " ")), &parsed))
	must(0, xml.Unmarshal(must(xml.Marshal(orders[0])), &first))

	var packed bytes.Buffer
	writer := must(gzip.NewWriterLevel(&packed, round%9+1))
	const page = `{{range $i, $o := .}}{{if lt $i 5}}{{$o.customer | printf "%8q"}}{{else}}{{len $o.prices}}{{end}}{{end}}`
	must(0, template.Must(template.New("page").Parse(page)).Execute(writer, parsed))
	must(fmt.Fprintf(writer, "%s %+v %v", source, first, new(big.Int).Sqrt(new(big.Int).MulRange(1, 200))))
	must(0, writer.Close())
	must(io.Copy(io.Discard, must(gzip.NewReader(&packed))))
}

func main() {
	fmt.Println("ready")
	for round := 0; ; round++ {
		work(round)
	}
}
