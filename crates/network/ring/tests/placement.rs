//! Tests how evenly the placement distributes load.

mod simulation;

#[test]
fn ingester_loads_are_within_20_percent_of_the_mean() {
    for (distributors, instances, profile_bytes) in [(1, 3000, 50_000), (3, 3000, 50_000), (2, 1500, 500_000)] {
        let outcome = simulation::run(distributors, instances, profile_bytes);
        let case = format!("{distributors} distributors, {instances} instances: {:.2?}", outcome.loads);
        assert!(outcome.loads.iter().all(|load| (0.8..=1.2).contains(load)), "{case}");
        // Without placement, the largest service alone overloads its ingester.
        assert!(outcome.ring_loads.iter().any(|load| *load > 1.2), "{:.2?}", outcome.ring_loads);
        println!("{case}");
        // Distributors decide independently, so a small service may have one ingester for each distributor.
        let small = &outcome.services[outcome.services.len() / 2..];
        let mean_ingesters = small.iter().map(|(_, ingesters)| ingesters).sum::<usize>() as f64 / small.len() as f64;
        println!("small services are on {mean_ingesters} ingesters, the largest on {}", outcome.services[0].1);
        assert!(mean_ingesters < 2.0, "{case}: small services are on {mean_ingesters} ingesters");
        assert!(outcome.services[0].1 > 2, "{case}: the largest service is on {} ingesters", outcome.services[0].1);
    }
}
