//! Draws the results of the placement simulation.
//!
//! `cargo run -p flamestore-ring --example placement > docs/operations/placement.svg`.

#[path = "../tests/simulation/mod.rs"]
mod simulation;

use std::fmt::Write;

const WIDTH: f64 = 760.0;
const HEIGHT: f64 = 250.0;
const LEFT: f64 = 60.0;
const TOP: f64 = 50.0;

fn main() {
    let outcome = simulation::run(3, 3000, 50_000);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {} {}\" font-family=\"system-ui, sans-serif\" font-size=\"12\">\n\
         <rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n",
        LEFT + WIDTH + 20.0,
        2.0 * (TOP + HEIGHT + 40.0)
    );
    loads(&mut svg, &outcome);
    let _ = writeln!(svg, "<g transform=\"translate(0 {})\">", TOP + HEIGHT + 40.0);
    services(&mut svg, &outcome);
    svg.push_str("</g>\n</svg>\n");
    print!("{svg}");
}

/// Draws bars for the load of each ingester, with and without placement.
fn loads(svg: &mut String, outcome: &simulation::Outcome) {
    let max = 2.5;
    let y = |load: f64| TOP + HEIGHT * (1.0 - load.min(max) / max);
    title(svg, "Load of 12 ingesters relative to the mean: by ring only (grey), with placement (orange)");
    for line in [0.0, 0.8, 1.0, 1.2, 2.0] {
        grid(svg, y(line), &format!("{line:.1}"));
    }
    let step = WIDTH / outcome.loads.len() as f64;
    for (n, (placed, ring)) in outcome.loads.iter().zip(&outcome.ring_loads).enumerate() {
        let x = LEFT + step * (n as f64 + 0.15);
        for (x, load, colour) in [(x, *ring, "#bbb"), (x + step * 0.35, *placed, "#e8590c")] {
            let _ = writeln!(
                svg,
                "<rect x=\"{x:.1}\" y=\"{:.1}\" width=\"{:.1}\" height=\"{:.1}\" fill=\"{colour}\"/>",
                y(load),
                step * 0.33,
                TOP + HEIGHT - y(load)
            );
        }
    }
}

/// Draws a dot for each service, at the number of ingesters that get its profiles.
fn services(svg: &mut String, outcome: &simulation::Outcome) {
    let y = |ingesters: usize| TOP + HEIGHT * (1.0 - ingesters as f64 / simulation::INGESTERS as f64);
    let x = |rank: usize| LEFT + WIDTH * ((rank + 1) as f64).log10() / (simulation::SERVICES as f64).log10();
    title(svg, "Ingesters that get profiles of a service, over 15 minutes; services by rate, the largest one first");
    for line in [0, 1, 2, 4, 8, 12] {
        grid(svg, y(line), &line.to_string());
    }
    for rank in [1, 10, 100, 1000] {
        let _ = writeln!(
            svg,
            "<text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"middle\">{rank}</text>",
            x(rank - 1),
            TOP + HEIGHT + 18.0
        );
    }
    for (rank, (_, ingesters)) in outcome.services.iter().enumerate() {
        let _ = writeln!(
            svg,
            "<circle cx=\"{:.1}\" cy=\"{:.1}\" r=\"2.5\" fill=\"#e8590c\" fill-opacity=\"0.5\"/>",
            x(rank),
            y(*ingesters)
        );
    }
}

fn title(svg: &mut String, text: &str) {
    let _ = writeln!(svg, "<text x=\"{LEFT}\" y=\"{}\" font-weight=\"600\">{text}</text>", TOP - 20.0);
}

fn grid(svg: &mut String, y: f64, label: &str) {
    let _ = writeln!(
        svg,
        "<line x1=\"{LEFT}\" x2=\"{:.1}\" y1=\"{y:.1}\" y2=\"{y:.1}\" stroke=\"#ddd\"/>\
         <text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\">{label}</text>",
        LEFT + WIDTH,
        LEFT - 8.0,
        y + 4.0
    );
}
