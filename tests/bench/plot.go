package main

import (
	"fmt"
	"strings"
)

// A point has days as x and milliseconds as y.
type point struct{ x, y float64 }

type curve struct {
	name   string
	points []point
}

// svg draws curves with the same days. The dashed line shows the last curve if its cost was proportional to the range.
func svg(title string, curves []curve) string {
	const width, height, margin = 640, 360, 56
	colours := []string{"#c2410c", "#1d4ed8"}
	limit := point{1, 1}
	for _, c := range curves {
		for _, p := range c.points {
			limit = point{max(limit.x, p.x), max(limit.y, p.y*1.1)}
		}
	}
	place := func(p point) point {
		return point{margin + p.x/limit.x*(width-2*margin), height - margin - p.y/limit.y*(height-2*margin)}
	}
	var out strings.Builder
	element := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	text := func(x, y float64, anchor, content string) {
		element(`<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`, x, y, anchor, content)
	}
	polyline := func(style string, points ...point) {
		var places []string
		for _, p := range points {
			places = append(places, fmt.Sprintf("%.1f,%.1f", place(p).x, place(p).y))
		}
		element(`<polyline points="%s" fill="none" %s/>`, strings.Join(places, " "), style)
	}
	element(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">`, width, height)
	element(`<rect width="100%%" height="100%%" fill="white"/>`)
	element(`<text x="%d" y="24" font-size="14">%s</text>`, margin, title)
	polyline(`stroke="black"`, point{0, limit.y}, point{}, point{limit.x, 0})
	last := curves[len(curves)-1].points
	slope := last[0].y / last[0].x
	reach := min(limit.x, limit.y/slope)
	polyline(`stroke="gray" stroke-dasharray="4 4"`, point{}, point{reach, reach * slope})
	for i, c := range curves {
		colour := colours[i%len(colours)]
		polyline(fmt.Sprintf("stroke=%q", colour), c.points...)
		for _, p := range c.points {
			element(`<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`, place(p).x, place(p).y, colour)
			text(place(p).x, place(p).y-8, "middle", fmt.Sprintf("%.0f", p.y))
		}
		end := place(c.points[len(c.points)-1])
		text(end.x+12, end.y, "start", c.name)
	}
	for _, p := range last {
		text(place(p).x, height-36, "middle", fmt.Sprintf("%.0f d", p.x))
	}
	element("</svg>")
	return out.String()
}
