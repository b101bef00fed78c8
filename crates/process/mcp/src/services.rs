//! The tool `services`.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_analysis::search::Search;
use flamestore_flamegraph::quantity::{QuantityOptions, Summary};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::meaning::table::REQUESTS;
use flamestore_model::measure::MIN_COVERAGE;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{Fault, LabelSet, value_of};

use crate::arguments::Arguments;
use crate::page::{Page, Table, header, percentage};
use crate::scope::{self, Scope};
use crate::tools::Tool;
use crate::{Toolbox, names};

const MAX_LISTED_TYPES: usize = 8;
const MAX_LISTED_VERSIONS: usize = 3;

#[derive(Default)]
struct Service {
    sets: Vec<LabelSet>,
    summary: Option<Summary>,
}

impl Service {
    fn share(&self) -> f64 {
        self.summary.map_or(0.0, |summary| summary.share)
    }
}

impl Toolbox {
    pub(crate) async fn services(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let selector = scope::selector(arguments)?;
        let period = self.period(arguments, HOUR_MS)?;
        let version_labels = self.version_labels();
        let sets = self.stored(&selector, period, [&version_labels[..], &[SERVICE_NAME.to_owned()]].concat()).await?;
        let (wanted, left_out) = self.select_types(arguments, &sets, selector, period).await?;
        let kept = arguments.only(&["labels", "profile_type"]).with_period(period);
        let scope = Scope { wanted, left_out, period, id: None, arguments: kept };
        let options = QuantityOptions { group_by: vec![SERVICE_NAME.to_owned()], ..QuantityOptions::default() };
        let quantities = self.quantities(&scope, options).await?;

        let mut services = BTreeMap::<String, Service>::new();
        // Counts of requests are no service, and add no version.
        let is_profile =
            |set: &LabelSet| !scope::profile_types(std::slice::from_ref(set)).iter().any(|it| REQUESTS.includes(it));
        let shows_counts = REQUESTS.includes(&scope.wanted.profile_type);
        for set in sets.into_iter().filter(|set| shows_counts || is_profile(set)) {
            let name = value_of(&set, SERVICE_NAME).unwrap_or_default().to_owned();
            services.entry(name).or_default().sets.push(set);
        }
        for group in &quantities.groups {
            if let Some(service) = group.labels.first().and_then(|(_, name)| services.get_mut(name)) {
                service.summary = Some(group.summary);
            }
        }
        let filter = arguments.get("name_filter").unwrap_or_default();
        let search = Search::new(filter, Vec::new());
        let mut found: Vec<_> = services.iter().filter(|(name, _)| search.finds(name)).collect();
        found.sort_by(|a, b| b.1.share().total_cmp(&a.1.share()));
        let Some((first, _)) = found.first() else {
            let near = names::suggestions(filter, &services.keys().map(String::as_str).collect::<Vec<_>>());
            return Err(Fault::invalid(format!("no service matches {} from {period}; {near}", names::quoted(filter))));
        };

        let row = |(name, service): &(&String, &Service)| {
            let cost = |s: Summary| [percentage(s.share), scope.show_in_list(&s), format!("{:.1}", s.instances)];
            let mut cells = service.summary.map_or_else(|| header(&["-"; 3]), |summary| cost(summary).into());
            let types = scope::profile_types(&service.sets);
            let types: BTreeSet<&str> = types.iter().map(|stored| stored.sample_type.as_str()).collect();
            let versions =
                version_labels.iter().map(|label| scope::values(&service.sets, label)).find(|v| !v.is_empty());
            cells.push(names::list(versions.unwrap_or_default(), MAX_LISTED_VERSIONS));
            cells.extend([names::list(types, MAX_LISTED_TYPES), arguments.shown(name)]);
            (service.share(), cells)
        };
        let table = Table {
            header: header(&["share", "value", "instances", "versions", "profile types", "service"]),
            rows: found.iter().take(arguments.max_rows()).map(row).collect(),
            all: (found.len(), found.iter().map(|(_, service)| service.share()).sum()),
            words: ("services", "the total"),
        };
        let total = quantities.total.summary;
        let mut notes = scope.notes(&total);
        // The mean of the time in which the services ran then differs from the sum of the rows.
        if total.covered_seconds < MIN_COVERAGE * total.range_seconds && !total.is_short_run {
            notes.push(format!("Rows are means over the whole range, and add up to {}.", scope.show_in_list(&total)));
        }
        Ok(Page {
            notes,
            tables: vec![table],
            next: (Tool::TopFunctions, scope.arguments.clone().with("service", first.as_str())),
            link: self.links.to("", scope.link_parameters()),
        })
    }
}
