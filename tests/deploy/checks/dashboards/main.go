// Decodes dashboards with the types of Grafana. Fails if a field is unknown, missing or has the wrong type:
//
//	go run ./dashboards FILE...
package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/grafanapyroscope"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// The data source reads this field; the types do not have it yet.
const newer = "unexpected field 'includeExemplars'"

// check returns the number of panels in a dashboard.
func check(path string) (int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	var board dashboard.Dashboard
	err = board.UnmarshalJSONStrict(text)
	var found cog.BuildErrors
	if err != nil && !errors.As(err, &found) {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	for _, one := range found {
		if one.Message != newer {
			return 0, fmt.Errorf("%s: %w", path, one)
		}
	}
	if err := board.Validate(); err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return len(board.Panels), nil
}

func main() {
	types := cog.NewRuntime()
	types.RegisterPanelcfgVariant(stat.VariantConfig())
	types.RegisterPanelcfgVariant(table.VariantConfig())
	types.RegisterPanelcfgVariant(timeseries.VariantConfig())
	types.RegisterDataqueryVariant(prometheus.VariantConfig())
	pyroscope := grafanapyroscope.VariantConfig()
	pyroscope.Identifier = "grafana-pyroscope-datasource"
	types.RegisterDataqueryVariant(pyroscope)
	for _, path := range os.Args[1:] {
		panels, err := check(path)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		fmt.Println(panels)
	}
}
