//! Runs of governed calls with 512 bytes of arguments and of result. Each run has one effect key; half are closed and half abandoned.

use std::time::Duration;

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::hosted_node::WrongClock;
use assent_chaos_tests::support::real_cluster::allowed_call;
use assent_kernel::command::RequestId;
use assent_node::support::clock::Clock;
use assent_node::support::random;
use assent_proto::v1;
use assent_sdk::{Client, Deadline};

pub const RUN_CALLS: u64 = 5;
const PAYLOAD_BYTES: usize = 512;

pub fn request_id(clock: &WrongClock) -> String {
    RequestId::new(clock.now().0 / 1000, random::bytes()).to_string()
}

pub fn deadline() -> Deadline {
    Deadline::after(Duration::from_secs(120))
}

pub async fn run(agent: &Client, clock: &WrongClock, number: u64) {
    let run_id = format!("run-{}", hex::encode(random::bytes::<8>()));
    for call in 0..RUN_CALLS {
        let start = format!(r#"{{"n":{},"note":""#, number * RUN_CALLS + call);
        let payload = bytes::Bytes::from(format!("{start:x<0$}\"}}", PAYLOAD_BYTES - 2));
        let request = v1::EvaluateRequest {
            request_id: request_id(clock),
            run_id: run_id.clone(),
            inputs: payload.clone(),
            redeem: Some(v1::Redemption { request_id: request_id(clock), ..Default::default() }),
            context: (call == 0)
                .then(|| v1::CallContext { tool_idempotency_key: run_id.clone(), ..Default::default() }),
            ..allowed_call(0)
        };
        let decision = agent.evaluate(request, deadline()).await.unwrap().response;
        let outcome = v1::CompleteRequest {
            request_id: request_id(clock),
            decision_id: decision.decision_id,
            seq: decision.seq,
            status: v1::Completion::Success.into(),
            content_type: "application/json".to_owned(),
            output: payload,
            ..Default::default()
        };
        assert_eq!(agent.complete(outcome, deadline()).await.unwrap().verdict(), v1::Verdict::Allow);
    }
    if number.is_multiple_of(2) {
        let close = v1::CloseRunRequest { request_id: request_id(clock), run_id, subject: SUBJECT.to_owned() };
        agent.close_run(close, deadline()).await.unwrap();
    }
}
