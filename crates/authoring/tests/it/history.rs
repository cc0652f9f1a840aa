//! Records a scenario and previews drafts on it.

use assent_authoring::preview::{Preview, PreviewRequest, Simulation};
use assent_kernel::event::EventBody;
use assent_kernel::replay::{Held, Payloads, Recorded};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};
use assent_scenario::{Library, Scenario};

/// A recorded ledger.
pub struct History {
    library: Library,
    pub entries: Vec<Recorded>,
    /// The payloads that cannot be read.
    pub missing: Vec<Hash>,
    pub since: Time,
}

/// The payloads of one entry that the simulation requested, so that one that it fails to request is missing.
struct Requested<'a>(&'a Library, Vec<Hash>);

impl Payloads for Requested<'_> {
    fn payload(&self, _: &TenantId, commitment: &Hash) -> Held {
        self.0.payload(commitment).filter(|_| self.1.contains(commitment)).map_or(Held::Missing, Held::Bytes)
    }
}

impl History {
    pub async fn of(scenario: &Scenario, mut library: Library) -> History {
        let outcome = assent_scenario::run(&mut library, scenario).await.unwrap();
        assert!(outcome.failures.is_empty(), "{}: {:?}", scenario.name, outcome.failures);
        let entries = library.leaves.iter().map(|leaf| Recorded::read(leaf).unwrap()).collect();
        History { library, entries, missing: Vec::new(), since: Time(0) }
    }

    pub fn decisions(&self) -> Vec<&Recorded> {
        self.entries.iter().filter(|recorded| matches!(recorded.body, Some(EventBody::Decision(_)))).collect()
    }

    pub fn preview(&self, environment: &str, source: &[u8]) -> Preview {
        let tenant = self.entries.iter().map(|recorded| &recorded.entry.tenant).find(|tenant| !tenant.is_system());
        let (tenant, environment) = (tenant.unwrap().to_string(), environment.to_owned());
        let request =
            PreviewRequest { tenant, environment, since: self.since, until: Time::MAX, source: source.to_vec() };
        let mut simulation = Simulation::new(request).unwrap();
        for recorded in &self.entries {
            let needed = recorded.entry.payloads.iter().filter(|payload| simulation.needs(recorded, &payload.role));
            let needed = needed.map(|payload| payload.commitment).filter(|hash| !self.missing.contains(hash)).collect();
            simulation.apply(recorded.clone(), &Requested(&self.library, needed));
        }
        simulation.finish().unwrap()
    }
}
