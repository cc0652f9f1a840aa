//! A served keyring is believed only as far as the root key signed it, and never makes the client forget a retirement.

use assent_ledger::endorse::retire;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TreeSize;
use assent_ledger::keys::{Role, SecretKey};
use assent_sdk::{ClientError, TrustError, v1};
use tonic::Status;

use crate::ledger::{Ledger, NODE, origin, root_key};
use crate::retrying::{one, request, soon};

/// The keyring of the double's ledger; its last change endorses the receipt key.
fn keyring() -> v1::KeyringResponse {
    let leaves = Ledger::new().leaves;
    let mut bodies =
        leaves.iter().map(|leaf| EntryView::parse(leaf).unwrap().body_value().unwrap().to_bytes().unwrap());
    let genesis = bodies.next().unwrap().into();
    let changes = bodies.map(|body| v1::KeyChange { endorsement: body.into(), ..Default::default() }).collect();
    v1::KeyringResponse { genesis, changes, size: 4 }
}

/// The same with a retirement of the receipt key, signed by `signer`.
fn retired(signer: &SecretKey) -> v1::KeyringResponse {
    let name = Role::Receipt.key_name(&origin(), Some(NODE)).unwrap();
    let body = retire(&origin(), signer, Role::Receipt, &name, SecretKey::from_seed(&[4; 32]).public(), TreeSize(4));
    let mut keyring = keyring();
    keyring
        .changes
        .push(v1::KeyChange { retirement: body.to_value().to_bytes().unwrap().into(), ..Default::default() });
    keyring
}

#[tokio::test]
async fn a_lagging_keyring_is_requested_again_with_the_size_of_the_receipt() {
    let (pki, double) = one([]).await;
    let mut lagging = keyring();
    lagging.changes.pop();
    double.state.lock().unwrap().keyrings = [Ok(lagging), Err(Status::unavailable("behind")), Ok(keyring())].into();
    pki.trusting(&[&double.address]).evaluate(request("mail"), soon()).await.unwrap();
    let state = double.state.lock().unwrap();
    assert_eq!((state.min_sizes.as_slice(), state.entries_calls), ([0, 5, 5].as_slice(), 0));
}

#[tokio::test]
async fn a_retirement_survives_keyrings_and_chains_without_it() {
    let (pki, double) = one([]).await;
    // The third request finds an older node.
    double.state.lock().unwrap().keyrings = [Ok(retired(&root_key())), Ok(keyring())].into();
    let client = pki.trusting(&[&double.address]);
    for _ in 0..2 {
        let error = client.evaluate(request("mail"), soon()).await.unwrap_err();
        assert!(matches!(error, ClientError::Untrusted(e) if matches!(*e, TrustError::Receipt(_))));
    }
    assert!(double.state.lock().unwrap().entries_calls > 0);
}

#[tokio::test]
async fn what_the_root_key_did_not_sign_is_refused_and_not_kept() {
    let (pki, double) = one([]).await;
    let altered = |body: &[u8], from, to| String::from_utf8_lossy(body).replace(from, to).into_bytes();
    let (mut quorum, mut interval) = (keyring(), keyring());
    quorum.genesis = altered(&quorum.genesis, r#""quorum":1"#, r#""quorum":2"#).into();
    interval.changes[2].endorsement =
        altered(&interval.changes[2].endorsement, r#""from_size":"0""#, r#""from_size":"1""#).into();
    let client = pki.trusting(&[&double.address]);
    for forged in [quorum, interval, retired(&SecretKey::from_seed(&[50; 32]))] {
        double.state.lock().unwrap().keyrings = [Ok(forged)].into();
        let error = client.evaluate(request("mail"), soon()).await.unwrap_err();
        assert!(
            matches!(error, ClientError::Untrusted(e) if matches!(*e, TrustError::Keyring { .. } | TrustError::KeyChange(_)))
        );
    }
    double.state.lock().unwrap().keyrings = [Ok(keyring())].into();
    client.evaluate(request("mail"), soon()).await.unwrap();
}
