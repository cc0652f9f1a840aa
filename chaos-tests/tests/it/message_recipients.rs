//! Invariant: from the command line, only a message's recipient reads it, verified and until it expires.

use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::real_cluster::RealCluster;
use serde_json::Value;

use super::recovery::{assent, done, refused};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recipient_verifies_and_reads_its_message() {
    let mut real = RealCluster::create("recipients", |spec| spec.nodes = 1).await;
    real.cluster.stop(0).await.unwrap();
    let hosted = HostedNode::start(&real.cluster.node(0).unwrap().config).await;
    let run = async |line: &str| assent(&real, line).await;
    for name in ["ann", "bob"] {
        done(run(&format!("principal register {name} --tenant acme")).await);
        let issue = "credential issue --tenant acme --role agent";
        done(run(&format!("{issue} --name {name} --subject {name} --out {name}.token")).await);
        done(run(&format!("keys log --out {name}.key")).await);
    }
    done(run("credential issue --tenant acme --role agent --name wide --out wide.token").await);
    done(run("message register-key --tenant acme --subject ann --key-id k --public-key ann.pub").await);
    let payload = "{ \"task\":\r\n1.0 }\n";
    std::fs::write(real.dir().join("sent.json"), payload).unwrap();
    let send =
        "message send --tenant acme --sender ann --recipient bob --payload @sent.json --key-id k --sign-with ann.key";
    let sent: Value = serde_json::from_str(&run(&format!("--json --token-file ann.token {send}")).await.out).unwrap();
    let seq = sent["seq"].as_str().unwrap();
    let read = async |who: &str, more: &str| run(&format!("--token-file {who}.token message read {seq} {more}")).await;

    let inbox = async |who: &str| run(&format!("--json --token-file {who}.token message list")).await.out;
    assert!(inbox("bob").await.contains(&format!(r#""seq":"{seq}""#)));
    assert_eq!(inbox("ann").await, "");
    assert!(done(read("bob", "--sender ann --public-key ann.pub --out read.json").await).contains("verified"));
    assert_eq!(std::fs::read_to_string(real.dir().join("read.json")).unwrap(), payload);
    refused(&read("bob", "--sender eve").await, "is from ann");
    refused(&read("bob", "--public-key bob.pub").await, "is signed by the key");
    for who in ["ann", "wide"] {
        refused(&read(who, "--recipient bob").await, "FORBIDDEN");
    }
    hosted.clock.set_ahead(400);
    refused(&read("bob", "--sender ann").await, "expired");
    hosted.stop().await;
}
