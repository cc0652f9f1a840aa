//! Clients that record application events. Each event has an id, and the data that the other systems store as a value.

use assent_benches::policy::{BenchCall, acme_call};
use assent_sdk::{Client, Deadline, v1};
use assent_testkit::cluster::Cluster;
use assent_testkit::commands::Program;
use assent_testkit::error::Result;

use super::next_number;
use crate::drive::{REQUEST_MAX, TENANT};
use crate::options::Options;
use crate::pace::{self, Count, Phase, Writer};

struct Recorder {
    client: Client,
    call: BenchCall,
}

impl Writer for Recorder {
    async fn write(&mut self, batch: usize, count: &mut Count) {
        let event = |number| {
            let head = format!(r#"{{"type":"mail.sent","actor":"shop","outcome":"success","id":"{number}","data":"#);
            [head.as_bytes(), &self.call.inputs(number), b"}"].concat().into()
        };
        let events = (0..batch).map(|_| event(next_number())).collect();
        let request = v1::RecordEventsRequest { events, ..Default::default() };
        count.add(batch, self.client.record_events(request, Deadline::after(REQUEST_MAX)).await);
    }
}

/// Measures a phase.
pub async fn run(cluster: &Cluster, phase: Phase, options: &Options) -> Result<Count> {
    let issue = format!(
        "--config client.toml credential issue --tenant {TENANT} --name events --role recorder --out events.token"
    );
    cluster.commands().run(Program::Assent, &issue.split(' ').collect::<Vec<_>>()).await?;
    let recorder = |_| {
        Ok(Recorder {
            client: cluster.client_as(&cluster.dir().join("events.token"), Some(TENANT))?,
            call: acme_call(),
        })
    };
    let mut recorders: Vec<_> = (0..phase.clients).map(recorder).collect::<Result<_>>()?;
    pace::run(&mut recorders, phase, options.warm_up()).await?;
    let count = pace::run(&mut recorders, phase, options.measured()).await?;
    count.check().map(|()| count)
}
