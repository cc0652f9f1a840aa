//! Drives scenarios through a live cluster, over its API and with the credentials that a deployment would use. Every scenario gets a tenant
//! of its own, which is thrown away afterwards.
//!
//! What a step asks for is said once, for both drivers (`commands`): here the request is sent. The kernel judges nothing of what the cluster
//! answers.

mod answers;
mod clock;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use assent_kernel::bundle::bundle_hash;
use assent_kernel::command::Role;
use assent_kernel::state::keys::RunCounters;
use assent_ledger::hash::sha256;
use assent_ledger::ids::{Origin, TenantId};
use zeroize::Zeroizing;

pub use clock::{Clock, WallClock};

use assent_sdk::{Client, ClientError, Deadline, RequestId, v1};

use super::answer::{Answer, RunState};
use super::commands::{self, StepCredential, signing};
use super::model::{Action, Scenario};
use super::request::StepRequest;
use super::run::Driver;

/// Longest time that one call may take.
const CALL_MAX: Duration = Duration::from_secs(30);
/// Runs asked for at once.
const PAGE: u32 = 500;

/// A sent request and its credential, kept for `repeat` steps.
type SentRequest = (StepCredential, Arc<dyn StepRequest>);

/// A live cluster.
pub struct Live {
    operator: Client,
    clock: Arc<dyn Clock>,
    origin: Origin,
    tenant: TenantId,
    clients: BTreeMap<String, Client>,
    last: Option<SentRequest>,
    saved: BTreeMap<String, SentRequest>,
}

impl Live {
    /// A cluster for one scenario: `operator` carries an operator's credential, with which a tenant of its own is made.
    pub async fn new(operator: Client, clock: Arc<dyn Clock>) -> Result<Live, String> {
        let info = operator.cluster_info(Deadline::after(CALL_MAX)).await.map_err(|e| e.to_string())?;
        let origin = Origin::new(info.origin).map_err(|e| e.to_string())?;
        let tenant = TenantId::new(format!("scenario-{}", hex::encode(drawn::<8>()?))).map_err(|e| e.to_string())?;
        let (clients, saved) = (BTreeMap::new(), BTreeMap::new());
        Ok(Live { operator, clock, origin, tenant, clients, last: None, saved })
    }

    /// Why a scenario cannot be played against a deployment; nothing when it can.
    pub fn left_out(scenario: &Scenario, clock: &dyn Clock) -> Option<&'static str> {
        let does = |what: fn(Action<'_>) -> bool| scenario.steps.iter().any(|step| step.action().is_ok_and(what));
        if does(|action| action.who() == Some("node")) {
            return Some("a step acts as a node, which a client cannot do");
        }
        if does(|action| matches!(action, Action::Identify(_))) {
            return Some("it gives a subject a verified identity, which needs an issuer's token");
        }
        if clock.is_movable() {
            return None;
        }
        if does(|action| matches!(action, Action::Advance(_) | Action::Tick(_))) {
            return Some("it advances time, which needs an adjustable clock");
        }
        // Not everything is a tenant's own.
        if does(|action| matches!(action, Action::KernelVersion(_))) {
            return Some("it sets the kernel's version, which applies to every tenant");
        }
        if scenario.baseline_text.is_some() {
            return Some("it sets the operator's baseline, which applies to every tenant");
        }
        None
    }

    /// The scenario's tenant.
    pub fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    /// Switches the scenario's tenant off, for good.
    pub async fn tear_down(&mut self) -> Result<(), String> {
        let request = v1::SetTenantDisabledRequest {
            tenant: self.tenant.to_string(),
            disabled: true,
            ..v1::SetTenantDisabledRequest::default()
        };
        let answer = self.ask(&StepCredential::Operator, Box::new(request)).await?.1;
        match answer.refusal.as_deref() {
            // The scenario itself may have done so, or may never have got as far as having a tenant.
            None | Some("UNCHANGED" | "TENANT_UNKNOWN") => Ok(()),
            Some(refusal) => Err(format!("cannot clean up tenant {}: {refusal}", self.tenant)),
        }
    }

    fn client(&self, who: &StepCredential) -> Result<&Client, String> {
        match who {
            StepCredential::Operator => Ok(&self.operator),
            StepCredential::Node => Err("a client cannot act as a node".to_owned()),
            StepCredential::Admin | StepCredential::Subject(..) | StepCredential::Wide(..) => {
                let name = credential(who);
                self.clients.get(&name).ok_or_else(|| format!("{name} has no credential"))
            }
        }
    }

    async fn send(&self, who: &StepCredential, request: &dyn StepRequest) -> Result<Answer, String> {
        let answer = match request.send(self.client(who)?, Deadline::after(CALL_MAX)).await {
            Err(ClientError::Refused { code, message }) => Answer::refused(&code, &message),
            other => other.map_err(|e| e.to_string())?,
        };
        let call = match request.call() {
            Some(call) if answer.id.is_some() => Some(commands::called(call, who, answer.call)),
            _ => None,
        };
        // Only a read gives a value out.
        let value = answer.value.filter(|_| request.method() == "memory_read");
        Ok(Answer { at: self.clock.now().0, call, value, ..answer })
    }

    /// Sends a new request, as a step of the scenario.
    async fn ask(
        &self,
        who: &StepCredential,
        mut request: Box<dyn StepRequest>,
    ) -> Result<(Arc<dyn StepRequest>, Answer), String> {
        request.identify(self.request_id()?);
        let answer = self.send(who, request.as_ref()).await?;
        Ok((request.into(), answer))
    }

    /// What a call would come to; nothing is recorded.
    async fn check(&self, who: &StepCredential, call: v1::EvaluateRequest) -> Result<Answer, String> {
        let answer = match self.client(who)?.check(call, Deadline::after(CALL_MAX)).await {
            Ok(checked) => Answer::from(checked),
            Err(ClientError::Refused { code, message }) => Answer::refused(&code, &message),
            Err(error) => return Err(error.to_string()),
        };
        Ok(Answer { at: self.clock.now().0, ..answer })
    }

    /// An id of this moment by the cluster's clock, which need not be this machine's.
    fn request_id(&self) -> Result<String, String> {
        Ok(RequestId::from_parts(self.clock.now().0 / 1_000, drawn()?).to_string())
    }

    /// Sends what must not be refused.
    async fn must(&self, who: &StepCredential, request: Box<dyn StepRequest>) -> Result<(), String> {
        let what = request.method();
        match self.ask(who, request).await?.1.refusal {
            Some(refusal) => Err(format!("{what} in {} was refused: {refusal}", self.tenant)),
            None => Ok(()),
        }
    }

    /// Registers a credential and keeps a client that uses it, over the connections that are there.
    async fn register(&mut self, who: &StepCredential) -> Result<(), String> {
        let (role, subject) = match who {
            StepCredential::Subject(subject, role) => (*role, subject.clone()),
            StepCredential::Wide(_, role) => (*role, String::new()),
            _ => (Role::TenantAdmin, String::new()),
        };
        let token = Zeroizing::new(hex::encode(drawn::<32>()?));
        let request = v1::RegisterCredentialRequest {
            tenant: self.tenant.to_string(),
            name: credential(who),
            token_hash: sha256(&[token.as_bytes()]).0.to_vec().into(),
            role: role.name().to_owned(),
            subject,
            ..v1::RegisterCredentialRequest::default()
        };
        self.must(&StepCredential::Operator, Box::new(request)).await?;
        let client = self.operator.with_token(&token, Some(self.tenant.to_string())).map_err(|e| e.to_string())?;
        self.clients.insert(credential(who), client);
        Ok(())
    }

    async fn policy(
        &self,
        who: &StepCredential,
        tenant: &TenantId,
        environment: &str,
        source: &[u8],
    ) -> Result<(), String> {
        let bundle_hash = bundle_hash(source).0.to_vec().into();
        let (tenant, environment, source) = (tenant.to_string(), environment.to_owned(), source.to_vec().into());
        let offer = v1::OfferBundleRequest { tenant: tenant.clone(), source, ..Default::default() };
        let (_, answer) = self.ask(who, Box::new(offer)).await?;
        match answer.refusal.as_deref() {
            None | Some("BUNDLE_EXISTS") => {}
            Some(refusal) => return Err(format!("cannot submit the bundle: {refusal}")),
        }
        let activate = v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() };
        self.must(who, Box::new(activate)).await
    }
}

/// The name of somebody's credential.
fn credential(who: &StepCredential) -> String {
    match who {
        StepCredential::Subject(name, _) | StepCredential::Wide(name, _) => commands::credential_name(name),
        _ => "key-admin".to_owned(),
    }
}

fn drawn<const N: usize>() -> Result<[u8; N], String> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|e| format!("cannot get random bytes from the operating system: {e}"))?;
    Ok(bytes)
}

impl Driver for Live {
    async fn set_up(&mut self, scenario: &Scenario) -> Result<(), String> {
        let tenant = self.tenant.clone();
        let request = v1::CreateTenantRequest { tenant: tenant.to_string(), ..v1::CreateTenantRequest::default() };
        let made = self.ask(&StepCredential::Operator, Box::new(request)).await?.1;
        if let Some(refusal) = made.refusal {
            return Err(format!("cannot create a tenant ({refusal}); use the token of an operator of the ledger"));
        }
        self.register(&StepCredential::Admin).await?;
        for subject in &scenario.subjects {
            if !subject.wide {
                let principal = v1::RegisterPrincipalRequest {
                    tenant: tenant.to_string(),
                    subject: subject.name.clone(),
                    owner: subject.owner.clone().unwrap_or_default(),
                    ..Default::default()
                };
                self.must(&StepCredential::Admin, Box::new(principal)).await?;
            }
            self.register(&commands::who_of(scenario, Some(&subject.name))?).await?;
        }
        if let Some(baseline) = &scenario.baseline_text {
            self.policy(&StepCredential::Operator, &TenantId::system(), &scenario.environment, baseline.as_bytes())
                .await?;
        }
        if let Some(bundle) = scenario.source() {
            self.policy(&StepCredential::Admin, &tenant, &scenario.environment, bundle).await?;
        }
        for request in commands::set_up(scenario, &tenant)? {
            self.must(&StepCredential::Admin, request).await?;
        }
        for (who, request) in signing::enrolments(scenario, &self.origin, &tenant)? {
            self.must(&who, request).await?;
        }
        Ok(())
    }

    async fn act(
        &mut self,
        scenario: &Scenario,
        action: Action<'_>,
        saved: &BTreeMap<String, Answer>,
    ) -> Result<Answer, String> {
        match action {
            Action::Advance(advance) => {
                self.clock.advance(advance.seconds_from(self.clock.now())?).await?;
                return Ok(Answer::default());
            }
            Action::Tick(_) => {
                self.clock.advance(0).await?;
                return Ok(Answer::default());
            }
            Action::Activate(step) => {
                let text = commands::bundle_of_step(scenario, step)?;
                self.policy(&StepCredential::Admin, &self.tenant, &scenario.environment, text.as_bytes()).await?;
                return Ok(Answer::default());
            }
            _ => {}
        }
        let text = hex::encode(drawn::<16>()?);
        let (origin, tenant, now) = (&self.origin, &self.tenant, self.clock.now());
        let moment = commands::Moment { origin, tenant, saved, now, drawn: &text };
        let (who, mut request) = commands::request(scenario, action, &moment)?;
        if let Some(vote) = signing::vote_of(action, saved) {
            let asked = v1::VoteTermsRequest { tenant: String::new(), approval_id: vote.approval_id.clone() };
            let terms = self.client(&StepCredential::Admin)?.vote_terms(asked, Deadline::after(CALL_MAX)).await;
            request = signing::signed(&who, vote, &terms.map_err(|e| e.to_string())?, &text)?;
        }
        if let (Action::Evaluate(step), Some(call)) = (action, request.call())
            && step.check_only
        {
            return self.check(&who, call.clone()).await;
        }
        let (request, answer) = self.ask(&who, request).await?;
        self.last = Some((who, request));
        Ok(answer)
    }

    async fn repeat(&mut self, step: &str) -> Result<Answer, String> {
        let (who, request) = self.saved.get(step).cloned().ok_or_else(|| format!("no step was saved as `{step}`"))?;
        self.send(&who, request.as_ref()).await
    }

    fn remember(&mut self, name: &str) {
        if let Some(last) = &self.last {
            self.saved.insert(name.to_owned(), last.clone());
        }
    }

    async fn leaf(&mut self, seq: u64) -> Result<Vec<u8>, String> {
        let request = v1::EntriesRequest { from_seq: seq, limit: 1, ..v1::EntriesRequest::default() };
        let mut entries = self.operator.entries(request, Deadline::after(CALL_MAX)).await.map_err(|e| e.to_string())?;
        match entries.next().await.map_err(|e| e.to_string())? {
            Some(entry) if entry.seq == seq && !entry.leaf.is_empty() => Ok(entry.leaf.to_vec()),
            _ => Err(format!("the node did not return entry {seq}")),
        }
    }

    async fn run_state(&mut self, run_id: &str) -> Result<Option<RunState>, String> {
        let tenant = self.tenant.to_string();
        let mut request = v1::ListRequest { tenant, limit: PAGE, ..v1::ListRequest::default() };
        loop {
            let page = self.operator.runs(request.clone(), Deadline::after(CALL_MAX)).await;
            let page = page.map_err(|e| e.to_string())?;
            if let Some(run) = page.runs.into_iter().find(|run| run.run_id == run_id) {
                return Ok(Some(run_of(run)));
            }
            if page.next_after.is_empty() {
                return Ok(None);
            }
            request.after = page.next_after;
        }
    }
}

fn run_of(run: v1::RunInfo) -> RunState {
    // The wire leaves out what is zero.
    let mut counters: BTreeMap<String, u32> = RunCounters::NAMES.iter().map(|name| ((*name).to_owned(), 0)).collect();
    counters.extend(run.counters.into_iter().map(|counter| (counter.name, counter.value)));
    let mut taint: Vec<String> = run.taint.into_iter().map(|touch| touch.source).collect();
    taint.sort_unstable();
    taint.dedup();
    RunState {
        mode: run.mode,
        counters,
        taint,
        open_intents: run.open_intents,
        shadow_mode: run.shadow_mode,
        shadow_strikes: run.shadow_strikes,
    }
}
