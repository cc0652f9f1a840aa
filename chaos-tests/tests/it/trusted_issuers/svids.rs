//! X.509-SVIDs: only the holder of a valid leaf's key gets a credential, and no listener accepts an SVID.

use ::base64::Engine as _;
use ::base64::engine::general_purpose::STANDARD;
use assent_chaos_tests::support::raw_client::RawClient;
use assent_proto::v1::cluster_client::ClusterClient;
use assent_proto::v1::control_client::ControlClient;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use rcgen::KeyUsagePurpose::{CrlSign, DigitalSignature, KeyCertSign};
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, SanType,
    date_time_ymd,
};

use super::*;

const ID: &str = "spiffe://example.org/agent/mailer";
const ORIGIN: &str = "assent.test/chaos";

/// A key with its certificates, from its own up to the root's.
struct Holder {
    params: CertificateParams,
    key: KeyPair,
    chain: Vec<Certificate>,
}

type Change = fn(&mut CertificateParams);

fn name(params: &mut CertificateParams, uris: &[&str]) {
    params.subject_alt_names = uris.iter().map(|uri| SanType::URI((*uri).try_into().unwrap())).collect();
}

fn authority(params: &mut CertificateParams) {
    name(params, &["spiffe://example.org"]);
    (params.is_ca, params.key_usages) = (IsCa::Ca(BasicConstraints::Unconstrained), vec![KeyCertSign, CrlSign]);
}

impl Holder {
    fn root() -> Holder {
        let (mut params, key) =
            (CertificateParams::default(), KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap());
        authority(&mut params);
        Holder { chain: vec![params.self_signed(&key).unwrap()], params, key }
    }

    fn issue(&self, change: Change) -> Holder {
        self.issue_for(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap(), change)
    }

    fn issue_for(&self, key: KeyPair, change: Change) -> Holder {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, self.chain.len().to_string());
        (params.is_ca, params.key_usages) = (IsCa::ExplicitNoCa, vec![DigitalSignature]);
        name(&mut params, &[ID]);
        change(&mut params);
        let own = params.signed_by(&key, &Issuer::from_params(&self.params, &self.key)).unwrap();
        Holder { params, key, chain: [vec![own], self.chain.clone()].concat() }
    }

    fn request(&self, changes: Value) -> v1::ExchangeTokenRequest {
        let request_id = Client::request_id().unwrap();
        let hash = sha256(&[request_id.as_bytes()]);
        let mut claims = json!({"aud": ORIGIN, "tenant": TENANT, "token_hash": hash.to_string(), "exp": now() + 300});
        let Value::Object(changes) = changes else { panic!("an object") };
        claims.as_object_mut().unwrap().extend(changes);
        let x5c: Vec<String> = self.chain.iter().map(|one| STANDARD.encode(one.der())).collect();
        let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, self.key.serialized_der()).unwrap();
        let identity_token =
            Key::Ecdsa(key).sign(&json!({"typ": "assent-svid+jwt", "alg": "ES256", "x5c": x5c}), &claims);
        let token_hash = hash.0.to_vec().into();
        v1::ExchangeTokenRequest { request_id, tenant: TENANT.into(), identity_token, token_hash, ..Default::default() }
    }

    fn write(&self, rig: &Rig) {
        let chain: String = self.chain.split_last().unwrap().1.iter().map(Certificate::pem).collect();
        fs::write(rig.real.dir().join("svid.pem"), chain).unwrap();
        fs::write(rig.real.dir().join("svid.key"), self.key.serialize_pem()).unwrap();
    }
}

async fn trusting(name: &str, nodes: usize, root: &Holder) -> Rig {
    let rig = Rig::start(name, nodes, "").await;
    let bundle = json!({"keys": [{"use": "x509-svid", "kty": "EC", "x5c": [STANDARD.encode(root.chain[0].der())]}]});
    fs::write(rig.real.dir().join("bundle.json"), bundle.to_string()).unwrap();
    rig.assent(&format!("principal register {ID}")).await;
    let terms = "--audience assent --subject spiffe://example.org/agent/* --record team --lifetime 4s";
    rig.assent(&format!("issuer set spire --url spiffe://example.org {terms}")).await;
    rig
}

fn bad_requests(root: &Holder) -> Vec<(v1::ExchangeTokenRequest, &'static str)> {
    let leaves: [(Change, &str); 13] = [
        (authority, "is a CA certificate"),
        (|leaf| leaf.key_usages.push(KeyCertSign), "key usage must"),
        (|leaf| leaf.key_usages.push(CrlSign), "key usage must"),
        (|leaf| leaf.key_usages.clear(), "key usage must"),
        (|leaf| leaf.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth), "lacks clientAuth"),
        (|leaf| leaf.not_after = date_time_ymd(2020, 1, 1), "expired on 2020"),
        (|leaf| leaf.not_before = date_time_ymd(2200, 1, 1), "not valid before 2200"),
        (|leaf| name(leaf, &[]), "exactly one URI"),
        (|leaf| name(leaf, &[ID, "https://example.org"]), "exactly one URI"),
        (|leaf| name(leaf, &["spiffe://example.org"]), "with a path"),
        (|leaf| name(leaf, &["spiffe://example.org/agent/../admin"]), "not a SPIFFE ID"),
        (|leaf| name(leaf, &["spiffe://example.org/admin"]), "is not accepted"),
        (|leaf| name(leaf, &["spiffe://example.com/agent/mailer"]), "does not trust"),
    ];
    let good = || root.issue(|_| ());
    let holders = leaves.map(|(change, cause)| (root.issue(change), cause)).into_iter().chain([
        (Holder::root().issue(|_| ()), "not signed by an authority"),
        (good().issue(|_| ()), "lacks the key usage keyCertSign"),
        (
            Holder { key: KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap(), ..good() },
            "not signed by the SVID's key",
        ),
        (Holder { chain: Vec::new(), ..good() }, "1 to 6 certificates"),
    ]);
    let proofs = [
        (json!({"aud": "another/ledger"}), "its aud must"),
        (json!({"tenant": "other"}), "its tenant must"),
        (json!({"token_hash": sha256(&[]).to_string()}), "its token_hash must"),
        (json!({"exp": now() - 1}), "must expire within"),
        (json!({"exp": now() + 3_600}), "must expire within"),
    ];
    let proofs = proofs.map(|(changes, cause)| (good().request(changes), cause));
    holders.map(|(holder, cause)| (holder.request(json!({})), cause)).chain(proofs).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_exchanges_only_valid_svids_and_takes_none_for_a_peer() {
    let root = Holder::root();
    let mut rig = trusting("svid-table", 3, &root).await;
    let follower = (rig.real.cluster.leader().await.unwrap() + 1) % 3;
    let (keys, ports) = (rig.real.cluster.keys_dir(), rig.real.cluster.nodes()[follower].ports);
    let mut control = ControlClient::new(RawClient::connect_as(&keys, None, "", ports.client).await.unwrap().channel());
    for (request, cause) in bad_requests(&root) {
        let status = control.exchange_token(request).await.expect_err(cause);
        assert!(status.message().contains(cause), "{cause}: {status:?}");
    }
    let asserted = json!({"iss": rig.provider.url, "sub": POD, "team": "finance"});
    control.exchange_token(root.issue(authority).issue(|_| ()).request(asserted)).await.unwrap();
    let [entry] = rig.entries("assent.credential.exchanged").await.try_into().unwrap();
    assert_eq!((&entry["subject"], &entry["issuer"], &entry["claims"]), (&json!(ID), &json!("spire"), &Value::Null));

    root.issue(|leaf| name(leaf, &["spiffe://assent/node/n1"])).write(&rig);
    for port in [ports.peer, ports.client] {
        if let Ok(client) = RawClient::connect_as(&keys, Some(rig.real.dir()), "svid", port).await {
            let status = ClusterClient::new(client.channel()).info(v1::ClusterInfoRequest {}).await.unwrap_err();
            assert!(std::error::Error::source(&status).is_some(), "the handshake must fail: {status:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_follow_the_rotation_of_svid_and_bundle() {
    let (old, new) = (Holder::root(), Holder::root());
    let rig = trusting("svid-rotation", 1, &old).await;
    let (endpoint, config) = (rig.real.cluster.nodes()[0].endpoint(), rig.real.dir().join("svid.toml"));
    let text = format!(
        "endpoints = ['{endpoint}']\nca = 'keys/ca.pem'\norigin = '{ORIGIN}'\ntenant = '{TENANT}'\nsvid_cert = 'svid.pem'\nsvid_key = 'svid.key'"
    );
    fs::write(&config, text).unwrap();
    let connect = || Settings::read(&config).unwrap().client().unwrap();
    let client = connect();
    Holder { key: KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap(), ..old.issue(|_| ()) }.write(&rig);
    let error = client.whoami(Deadline::after(Duration::from_secs(3))).await.unwrap_err().to_string();
    assert!(error.contains("the key of another certificate") && error.contains("try again"), "{error}");
    for algorithm in [&rcgen::PKCS_RSA_SHA256, &rcgen::PKCS_ECDSA_P384_SHA384] {
        old.issue_for(KeyPair::generate_for(algorithm).unwrap(), |_| ()).write(&rig);
        assert_eq!(connect().whoami(deadline()).await.unwrap().subject, ID);
    }
    let first = client.whoami(deadline()).await.unwrap().name;

    let pem = format!("\u{feff}{}", new.chain[0].pem().replace('\n', "\r\n"));
    fs::write(rig.real.dir().join("bundle.json"), pem).unwrap();
    new.issue(authority).issue(|_| ()).write(&rig);
    eventually(async || client.whoami(deadline()).await.unwrap().name != first).await;
    connect().whoami(deadline()).await.unwrap();
    old.issue(|_| ()).write(&rig);
    let error = connect().whoami(deadline()).await.unwrap_err().to_string();
    assert!(error.contains("not signed by an authority"), "{error}");
}
