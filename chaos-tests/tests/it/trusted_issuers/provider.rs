//! A token issuer on loopback: OpenID Connect discovery, a key set that can be rotated, UserInfo, and signed tokens.

use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// The path and the bearer token of each request.
type Requests = Arc<Mutex<Vec<(String, String)>>>;

pub fn base64(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

pub fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

pub enum Key {
    Rsa(RsaKeyPair),
    Ecdsa(EcdsaKeyPair),
    Ed25519(Ed25519KeyPair),
}

impl Key {
    pub fn rsa() -> Key {
        Key::Rsa(RsaKeyPair::generate(KeySize::Rsa2048).unwrap())
    }

    pub fn ecdsa() -> Key {
        Key::Ecdsa(EcdsaKeyPair::generate(&signature::ECDSA_P256_SHA256_FIXED_SIGNING).unwrap())
    }

    pub fn ed25519() -> Key {
        Key::Ed25519(Ed25519KeyPair::generate().unwrap())
    }

    pub fn public(&self) -> &[u8] {
        match self {
            Key::Rsa(key) => key.public_key().as_ref(),
            Key::Ecdsa(key) => key.public_key().as_ref(),
            Key::Ed25519(key) => key.public_key().as_ref(),
        }
    }

    pub fn jwk(&self, kid: &str, purpose: &str) -> Value {
        let public = self.public();
        let mut jwk = match self {
            // The modulus of a 2048-bit key in DER.
            Key::Rsa(_) => json!({"kty": "RSA", "n": base64(&public[9..265]), "e": "AQAB"}),
            Key::Ecdsa(_) => {
                json!({"kty": "EC", "crv": "P-256", "x": base64(&public[1..33]), "y": base64(&public[33..])})
            }
            Key::Ed25519(_) => json!({"kty": "OKP", "crv": "Ed25519", "x": base64(public)}),
        };
        (jwk["kid"], jwk["use"]) = (json!(kid), json!(purpose));
        jwk
    }

    /// Signs a token, whatever its header and payload say.
    pub fn sign(&self, header: &Value, payload: &impl ToString) -> String {
        let signed = format!("{}.{}", base64(header.to_string()), base64(payload.to_string()));
        let (message, random) = (signed.as_bytes(), SystemRandom::new());
        let signature = match self {
            Key::Rsa(key) => {
                let mut signature = vec![0; key.public_modulus_len()];
                if header["alg"] == "PS256" {
                    key.sign(&signature::RSA_PSS_SHA256, &random, message, &mut signature).unwrap();
                } else {
                    key.sign(&signature::RSA_PKCS1_SHA256, &random, message, &mut signature).unwrap();
                }
                signature
            }
            Key::Ecdsa(key) => key.sign(&random, message).unwrap().as_ref().to_vec(),
            Key::Ed25519(key) => key.sign(message).as_ref().to_vec(),
        };
        format!("{signed}.{}", base64(signature))
    }
}

/// Serves the issuer at its root and below `/moved`, and two misconfigured ones below `/elsewhere` and `/impostor`.
pub struct Provider {
    pub url: String,
    keys: Arc<Mutex<Vec<Value>>>,
    requests: Requests,
    server: JoinHandle<()>,
}

impl Provider {
    pub async fn start(keys: Vec<Value>) -> Provider {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (url, keys) = (format!("http://{}", listener.local_addr().unwrap()), Arc::new(Mutex::new(keys)));
        let requests = Requests::default();
        let server = tokio::spawn(serve(listener, url.clone(), keys.clone(), requests.clone()));
        Provider { url, keys, requests, server }
    }

    /// The bearer tokens of the requests to a path.
    pub fn bearers(&self, path: &str) -> Vec<String> {
        self.requests.lock().unwrap().iter().filter(|(to, _)| to == path).map(|(_, token)| token.clone()).collect()
    }

    pub fn publish(&self, keys: Vec<Value>) {
        *self.keys.lock().unwrap() = keys;
    }

    /// The port stays bound, so that no other test gets it, but every request fails.
    pub fn go_away(&self) {
        self.publish(Vec::new());
    }
}

impl Drop for Provider {
    fn drop(&mut self) {
        self.server.abort();
    }
}

/// The access token selects the response: it is an HTTP status, `large`, or the body in base64.
fn userinfo(access_token: &str) -> (u16, String) {
    match access_token.parse() {
        Ok(status) => (status, String::new()),
        Err(_) if access_token == "large" => (200, " ".repeat(300 << 10)),
        Err(_) => (200, String::from_utf8(URL_SAFE_NO_PAD.decode(access_token).unwrap()).unwrap()),
    }
}

fn discovery(url: &str, path: &str) -> Value {
    let issuer = if path == "/impostor" { url.to_owned() } else { format!("{url}{path}") };
    let other = url.replace("127.0.0.1", "localhost");
    let keys = if path == "/elsewhere" { &other } else { url };
    let userinfo = if path.is_empty() { url } else { &other };
    json!({"issuer": issuer, "jwks_uri": format!("{keys}/keys"), "userinfo_endpoint": format!("{userinfo}/userinfo")})
}

async fn serve(listener: TcpListener, url: String, keys: Arc<Mutex<Vec<Value>>>, requests: Requests) {
    while let Ok((mut stream, _)) = listener.accept().await {
        let (mut lines, mut head) = (BufReader::new(&mut stream).lines(), Vec::new());
        while let Some(line) = lines.next_line().await.ok().flatten().filter(|line| !line.is_empty()) {
            head.push(line);
        }
        let keys = keys.lock().unwrap().clone();
        let path = head.first().and_then(|line| line.split(' ').nth(1)).unwrap_or_default();
        let bearer = head.iter().find_map(|line| line.strip_prefix("authorization: Bearer ")).unwrap_or_default();
        requests.lock().unwrap().push((path.to_owned(), bearer.to_owned()));
        let (status, body) = match path.strip_suffix("/.well-known/openid-configuration") {
            _ if keys.is_empty() => continue,
            Some(path) => (200, discovery(&url, path).to_string()),
            None if path == "/userinfo" => userinfo(bearer),
            None => (200, json!({"keys": keys}).to_string()),
        };
        let headers = format!("location: /redirected\r\ncontent-length: {}\r\nconnection: close", body.len());
        let response = format!("HTTP/1.1 {status} Status\r\n{headers}\r\n\r\n{body}");
        let _ = stream.write_all(response.as_bytes()).await;
    }
}
