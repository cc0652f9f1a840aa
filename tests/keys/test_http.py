"""The variables of Vault's and AWS's own clients, against stand-ins on loopback."""

import json
import os
import ssl
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from case import Case

WRAP = ("assent", "keys", "storage", "--kms", "vault:transit/assent", "--out")
ARN = "arn:aws:kms:eu-west-1:000000000000:key/a"


class StandIn(BaseHTTPRequestHandler):
    """Transit and AWS KMS without encryption. It first returns the statuses in `failures`, and redirects to `active`."""

    def do_GET(self):
        server = self.server
        request = json.loads(self.rfile.read(int(self.headers.get("content-length", 0))) or "{}")
        server.requests.append((self.path, self.headers))
        transit = {
            "ciphertext": f"vault:v1:{request.get('plaintext')}",
            "plaintext": request.get("ciphertext", "")[9:],
        }
        kms = {"KeyId": ARN, "CiphertextBlob": request.get("Plaintext"), "Plaintext": request.get("CiphertextBlob")}
        body = json.dumps({"data": transit, **kms}).encode()
        self.send_response(server.failures.pop() if server.failures else 307 if server.active else 200)
        self.send_header("location", server.active + self.path)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass


class Http(Case):
    def setUp(self):
        super().setUp()
        os.environ["VAULT_TOKEN"] = "token"

    def serve(self, name=None, active="", needs_certificate=False):
        """Serves TLS with a certificate for `name`, if there is one. Its CA is in the directory of that name."""
        server = HTTPServer(("127.0.0.1", 0), StandIn)
        server.requests, server.failures, server.active, server.names = [], [], active, set()
        server.url = f"{'https' if name else 'http'}://127.0.0.1:{server.server_port}"
        if name:
            keys = self.directory / name
            self.succeeds("assent", "keys", "dev", "--out", keys, "--origin", "a/b", "--nodes", "n1", "--host", name)
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(keys / "node-n1.pem", keys / "node-n1.key")
            tls.load_verify_locations(keys / "ca.pem")
            tls.verify_mode = ssl.CERT_REQUIRED if needs_certificate else ssl.CERT_NONE
            tls.sni_callback = lambda _socket, name, _context: server.names.add(name)
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        threading.Thread(target=server.serve_forever).start()
        return server

    def test_vault_follows_one_redirect_and_never_to_http(self):
        active = self.serve()
        standby = self.serve(active=active.url)
        self.succeeds(*WRAP, "a", VAULT_ADDR=standby.url, VAULT_NAMESPACE="team", VAULT_HEADERS='{"X-Own": "1"}')
        names = ("x-vault-token", "x-vault-namespace", "x-own")
        self.assertEqual({tuple(map(headers.get, names)) for _, headers in active.requests}, {("token", "team", "1")})
        active.requests.clear()
        self.fails("only one redirect", *WRAP, "b", VAULT_ADDR=self.serve(active=standby.url).url)
        self.fails("not followed", *WRAP, "b", VAULT_ADDR=standby.url, VAULT_DISABLE_REDIRECTS="true")
        secure = self.serve("127.0.0.1", active=active.url)
        self.fails("without TLS", *WRAP, "b", VAULT_ADDR=secure.url, VAULT_CACERT="127.0.0.1/ca.pem")
        self.assertEqual(active.requests, [])

    def test_vault_takes_a_client_certificate_a_server_name_and_each_form_of_ca(self):
        server = self.serve("vault.test", needs_certificate=True)
        ca = (self.directory / "vault.test/ca.pem").read_text()
        (self.directory / "authorities/own").mkdir(parents=True)
        (self.directory / "authorities/own/ca.pem").write_text(ca)
        os.environ.update(VAULT_ADDR=server.url, VAULT_TLS_SERVER_NAME="vault.test")
        os.environ.update(VAULT_CLIENT_CERT="vault.test/node-n1.pem", VAULT_CLIENT_KEY="vault.test/node-n1.key")
        self.succeeds(*WRAP, "a", VAULT_CAPATH="authorities")
        self.succeeds(*WRAP, "b", BAO_CACERT_BYTES=ca, VAULT_CAPATH="missing")
        self.assertEqual(server.names, {"vault.test"})
        self.assertEqual({f"https://{headers['host']}" for _, headers in server.requests}, {server.url})
        self.fails("VAULT_SKIP_VERIFY is not supported", *WRAP, "c", VAULT_SKIP_VERIFY="true")
        os.environ["VAULT_CACERT"] = "vault.test/ca.pem"
        self.fails("invalid peer certificate", *WRAP, "c", VAULT_TLS_SERVER_NAME="other.test")
        self.fails("cannot reach Vault", *WRAP, "c", VAULT_CLIENT_CERT="", VAULT_CLIENT_KEY="")
        self.fails("not supported with a proxy", *WRAP, "c", VAULT_PROXY_ADDR=self.serve().url)

    def test_loopback_goes_only_through_vaults_own_proxy(self):
        vault, proxy = self.serve(), self.serve()
        self.succeeds(*WRAP, "a", VAULT_ADDR=vault.url, HTTP_PROXY=proxy.url)
        self.assertEqual(proxy.requests, [])
        self.succeeds(*WRAP, "b", VAULT_ADDR=vault.url, VAULT_PROXY_ADDR=proxy.url)
        self.assertEqual(proxy.requests[0][0], f"{vault.url}/v1/transit/keys/assent")

    def test_vault_is_retried_only_on_request(self):
        vault = self.serve()
        vault.failures = [503, 503]
        self.fails("503", *WRAP, "a", VAULT_ADDR=vault.url)
        self.succeeds(*WRAP, "a", VAULT_ADDR=vault.url, VAULT_MAX_RETRIES="1")

    def test_the_aws_ca_bundle_applies_to_kms_and_s3(self):
        server = self.serve("127.0.0.1")
        os.environ.update(AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY="secret", AWS_ENDPOINT_URL=server.url)
        wrap = ("assent", "keys", "storage", "--kms", ARN, "--out", "a")
        fetch = ("assent", "anchor", "fetch", "copy", "--origin", "a/b", "--storage", "s3://books/x")
        for command in (wrap, fetch):
            done = self.run_program(*command, AWS_ALLOW_INVALID_CERTIFICATES="true")
            self.assertIn("invalid peer certificate", done.stderr)
        os.environ["AWS_CA_BUNDLE"] = "127.0.0.1/ca.pem"
        self.succeeds(*wrap)
        server.failures = [403]
        self.assertIn("403", self.run_program(*fetch).stderr)
        path, headers = server.requests[-1]
        self.assertTrue(path.startswith("/books") and headers["user-agent"].startswith("assent/"), (path, headers))

    def test_an_aws_ca_bundle_for_another_service_leaves_the_system_authorities(self):
        server = self.serve("127.0.0.1")
        self.serve("other.test")
        os.environ.update(AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY="secret", AWS_ENDPOINT_URL=server.url)
        os.environ["SSL_CERT_FILE"] = "127.0.0.1/ca.pem"
        fetch = ("assent", "anchor", "fetch", "copy", "--origin", "a/b", "--storage", "s3://books/x")
        for bundle in ("other.test/ca.pem", "missing"):
            server.failures = [403]
            self.assertIn("403", self.run_program(*fetch, AWS_CA_BUNDLE=bundle).stderr)
        wrap = ("assent", "keys", "storage", "--kms", ARN, "--out", "a")
        self.fails("invalid peer certificate", *wrap, AWS_CA_BUNDLE="other.test/ca.pem")
        self.succeeds(*wrap, AWS_CONFIG_FILE=str(self.secret("config", "[default]\nca_bundle = other.test/ca.pem")))

    def test_tls_files_are_read_only_for_https(self):
        plain, secure = self.serve(), self.serve("127.0.0.1")
        self.succeeds(*WRAP, "a", VAULT_ADDR=plain.url, VAULT_CACERT="missing")
        os.environ["VAULT_ADDR"] = self.serve(active=secure.url).url
        self.fails("CA certificate missing", *WRAP, "b", VAULT_CACERT="missing")
        self.succeeds(*WRAP, "b", VAULT_CACERT="127.0.0.1/ca.pem")
        os.environ.update(AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY="secret", AWS_ENDPOINT_URL_KMS=plain.url)
        self.succeeds("assent", "keys", "storage", "--kms", ARN, "--out", "c", AWS_CA_BUNDLE="missing")

    def test_an_ignored_variable_is_reported_once_without_its_value(self):
        os.environ.update(VAULT_ADDR=self.serve().url, VAULT_WRAP_TTL="5m", VAULT_HEADERS="s3cret")
        done = self.run_program(*WRAP, "a", VAULT_AGENT_ADDR=f"unix://{self.directory}/s3cret.sock")
        self.assertEqual(done.returncode, 0, done.stderr)
        for name in ("VAULT_AGENT_ADDR", "VAULT_WRAP_TTL", "VAULT_HEADERS"):
            self.assertEqual(done.stderr.count(f"warning: {name}"), 1, done.stderr)
        self.assertNotIn("s3cret", done.stderr)
