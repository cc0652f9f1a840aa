"""Restores, egress, and what an operator adds to the pods."""

import unittest
from typing import Any

import kubernetes_validate
from helm_python.errors import HelmError

from chart import ALL, BUCKET, NAME, NEEDED, Values, merged, notes, one, render

RESTORE: Values = {"replicas": 0, "restore": {"enabled": True}}
REHEARSAL: Values = {"rehearsal": {"schedule": "*/30 3 * * *"}}
SIGNED = "a lineage\n\n— root c2lnbmVk\n"
EXTRAS: Values = {
    "extraEnv": [{"name": "HTTPS_PROXY", "value": "http://proxy:3128"}],
    "extraEnvFrom": [{"configMapRef": {"name": "more"}}],
    "extraVolumes": [{"name": "kms", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "kms", "mountPath": "/kms"}],
    "initContainers": [{"name": "fetch", "image": "fetch"}],
    "podSecurityContext": {"runAsUser": 1000, "fsGroup": None},
    "securityContext": {"readOnlyRootFilesystem": False},
}


def pod(values: Values, kind: str = "StatefulSet", name: str = NAME) -> Any:
    return one(render(values), kind, name)["spec"]["template"]["spec"]


def egress(values: Values) -> Any:
    """The rules after those for the other nodes and DNS."""
    return one(render(values), "NetworkPolicy")["spec"]["egress"][2:]


def port(number: int, cidr: str = "") -> Values:
    return {"ports": [{"port": number}], **({"to": [{"ipBlock": {"cidr": cidr}}]} if cidr else {})}


class Restore(unittest.TestCase):
    def test_kubernetes_knows_every_field(self) -> None:
        for more in ({}, {"lineage": SIGNED}, {"fromClaim": "data-fleet-2"}):
            for manifest in render(merged(merged({**BUCKET, **EXTRAS}, RESTORE), {"restore": more})):
                if manifest["kind"] in ("Job", "PersistentVolumeClaim", "NetworkPolicy", "StatefulSet"):
                    kubernetes_validate.validate(manifest, "1.30", strict=True)

    def test_the_first_job_fills_the_claim_that_the_node_will_use(self) -> None:
        values = merged(ALL, RESTORE)
        manifests = render(values)
        claim = one(manifests, "PersistentVolumeClaim", "data-fleet-0")
        self.assertEqual(claim["spec"], one(manifests, "StatefulSet")["spec"]["volumeClaimTemplates"][0]["spec"])
        self.assertEqual(claim["metadata"]["annotations"]["helm.sh/resource-policy"], "keep")
        job = pod(values, "Job", "fleet-restore")
        self.assertIn({"name": "data", "persistentVolumeClaim": {"claimName": "data-fleet-0"}}, job["volumes"])
        self.assertIn("--from=/backups", job["containers"][0]["args"])
        self.assertIn("job/fleet-restore", notes(values, is_upgrade=True))

    def test_other_nodes_get_identities_without_the_survivors_volume(self) -> None:
        values = merged(merged(ALL, RESTORE), {"restore": {"otherNodes": [1], "fromClaim": "data-fleet-2"}})
        one(render(values), "PersistentVolumeClaim", "data-fleet-1")
        job = pod(values, "Job", "fleet-1-identity")
        self.assertEqual(job["containers"][0]["args"], ["init", "--config=/etc/assent/assentd.toml", "--reuse"])
        self.assertIn("data-fleet-1", str(job["volumes"]))
        self.assertNotIn("data-fleet-2", str(job["volumes"]))
        second = merged(values, {"restore": {"lineage": SIGNED, "skipEntries": "5,7-9"}})
        self.assertEqual([m["metadata"]["name"] for m in render(second) if m["kind"] == "Job"], ["fleet-lineage"])
        self.assertIn("--skip-entries=5,7-9", pod(second, "Job", "fleet-lineage")["containers"][0]["args"])

    def test_the_second_job_gets_the_signed_text_unchanged(self) -> None:
        manifests = render(merged(merged(ALL, RESTORE), {"restore": {"lineage": SIGNED}}))
        self.assertEqual([m["metadata"]["name"] for m in manifests if m["kind"] == "Job"], ["fleet-lineage"])
        self.assertEqual(one(manifests, "ConfigMap", "fleet-lineage")["data"], {"signed": SIGNED})

    def test_buckets_need_no_shared_volume(self) -> None:
        url = "s3://spare?region=x&endpoint=http://minio:9100"
        values = merged(BUCKET, {"backup": {"url": url}})
        job = pod(merged(values, RESTORE), "Job", "fleet-restore")
        self.assertIn(f"--from={url}", job["containers"][0]["args"])
        self.assertEqual([volume["name"] for volume in job["volumes"] if "persistentVolumeClaim" in volume], ["data"])
        self.assertIn({"ports": [{"port": 9100}]}, egress(values))

    def test_a_surviving_volume_needs_no_backup(self) -> None:
        values = merged(merged(NEEDED, RESTORE), {"restore": {"fromClaim": "data-fleet-0", "node": 1}})
        job = pod(values, "Job", "fleet-restore")
        self.assertIn({"name": "restore", "persistentVolumeClaim": {"claimName": "data-fleet-0"}}, job["volumes"])
        self.assertIn("--from=/restore/ledger", job["containers"][0]["args"])
        self.assertEqual(job["containers"][0]["env"], [{"name": "POD_NAME", "value": "fleet-1"}])

    def test_a_loss_is_accepted_only_on_request(self) -> None:
        for accept in (False, True):
            job = pod(merged(merged(ALL, RESTORE), {"restore": {"acceptLoss": accept}}), "Job", "fleet-restore")
            self.assertEqual("--accept-loss" in job["containers"][0]["args"], accept)

    def test_a_restore_can_stop_early(self) -> None:
        stop = {"acceptLoss": True, "beforeEntry": 123456789012, "beforeTime": "2026-01-02T03:04:05Z"}
        args = pod(merged(merged(ALL, RESTORE), {"restore": stop}), "Job", "fleet-restore")["containers"][0]["args"]
        self.assertIn("--before-entry=123456789012", args)
        self.assertIn("--before-time=2026-01-02T03:04:05Z", args)

    def test_the_job_reaches_the_bucket(self) -> None:
        policy = one(render(merged(BUCKET, RESTORE)), "NetworkPolicy", "fleet-restore")
        self.assertEqual(policy["spec"]["egress"][1:], egress(BUCKET))

    def test_what_cannot_work_is_refused(self) -> None:
        restore = merged(ALL, RESTORE)
        for values, words in (
            (merged(restore, {"replicas": 3}), "needs replicas: 0"),
            (merged(restore, {"restore": {"beforeEntry": 7}}), "restore.acceptLoss"),
            (merged(NEEDED, REHEARSAL), "backups are disabled"),
            (merged(NEEDED, RESTORE), "nothing to restore from"),
            (merged(restore, {"restore": {"node": 3}}), "below founders"),
            (merged(restore, {"restore": {"fromClaim": "data-fleet-0"}}), "restore.node"),
            (merged(ALL, {"restore": {"lineage": SIGNED}}), "without restore.enabled"),
            (merged(NEEDED, {"settings": {"backup": {"copy_hours": 6}}}), "backup.claim"),
            (merged(ALL, {"settings": {"backup": {"directory": "/tmp"}}}), "directory"),
            (merged(ALL, {"backup": {"url": "s3://spare"}}), "both set"),
            (merged(BUCKET, {"backup": {"url": "s3://books/b?endpoint=https://s3.example"}}), "separate bucket"),
            (merged(NEEDED, {"backup": {"url": "s3://spare"}}), "networkPolicy.egress"),
        ):
            with self.subTest(words=words), self.assertRaisesRegex(HelmError, words):
                render(values)


class Rehearsal(unittest.TestCase):
    def test_it_runs_on_request_and_not_during_a_restore(self) -> None:
        self.assertNotIn("CronJob", [manifest["kind"] for manifest in render(ALL)])
        for more, is_suspended in ((EXTRAS, False), (RESTORE, True)):
            job = one(render({**BUCKET, **REHEARSAL, **more}), "CronJob", "fleet-rehearsal")
            kubernetes_validate.validate(job, "1.30", strict=True)
            self.assertEqual((job["spec"]["schedule"], job["spec"]["suspend"]), ("*/30 3 * * *", is_suspended))

    def test_only_its_temporary_volume_is_writable(self) -> None:
        job = one(render({**ALL, **REHEARSAL}), "CronJob", "fleet-rehearsal")
        spec = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        [container] = spec["containers"]
        self.assertEqual(container["args"], ["rehearse", "--config=/etc/assent/assentd.toml", "--scratch=/data"])
        self.assertEqual([mount["name"] for mount in container["volumeMounts"] if not mount.get("readOnly")], ["data"])
        self.assertEqual([volume["name"] for volume in spec["volumes"] if "ephemeral" in volume], ["data"])

    def test_it_reaches_the_buckets_and_is_no_peer_of_the_nodes(self) -> None:
        manifests = render({**BUCKET, **REHEARSAL})
        template = one(manifests, "CronJob", "fleet-rehearsal")["spec"]["jobTemplate"]["spec"]["template"]
        labels = template["metadata"]["labels"].items()
        policy = one(manifests, "NetworkPolicy", "fleet-rehearsal")["spec"]
        self.assertLessEqual(policy["podSelector"]["matchLabels"].items(), labels)
        self.assertEqual(policy["egress"][1:], egress(BUCKET))
        [peers] = one(manifests, "NetworkPolicy")["spec"]["ingress"][0]["from"]
        self.assertFalse(peers["podSelector"]["matchLabels"].items() <= labels)


class Audit(unittest.TestCase):
    def test_it_verifies_with_the_attesters_and_without_the_nodes_keys(self) -> None:
        audit = {"schedule": "*/30 * * * *", "claim": "copy", "options": ["--as-of=1h"]}
        for values in (ALL, {**BUCKET, **EXTRAS}):
            manifests = render({**values, "audit": audit})
            job = one(manifests, "CronJob", "fleet-audit")
            kubernetes_validate.validate(job, "1.30", strict=True)
            spec = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
            [container] = spec["containers"]
            self.assertIn(f"--storage={values['anchor'].get('url', 'file:///anchors')}", container["args"])
            witnesses = [f"--witness={witness['key']}" for witness in values["anchor"].get("witnesses", [])]
            self.assertLessEqual({*witnesses, "--as-of=1h"}, {*container["args"][container["args"].index("--") :]})
            self.assertEqual([volume for volume in spec["volumes"] if "secret" in volume], [])
            writable = {mount["name"] for mount in container["volumeMounts"] if not mount.get("readOnly")}
            self.assertEqual(writable - {"kms"}, {"data"})
        self.assertEqual(one(manifests, "NetworkPolicy", "fleet-audit")["spec"]["egress"][1:], egress(BUCKET))
        with self.assertRaisesRegex(HelmError, "audit.claim"):
            render({**NEEDED, "audit": {"schedule": "@daily"}})


class Nodes(unittest.TestCase):
    def test_stopped_nodes_keep_their_certificate(self) -> None:
        stopped = render(merged(NEEDED, {"replicas": 0}))
        self.assertEqual(one(stopped, "StatefulSet")["spec"]["replicas"], 0)
        self.assertEqual(one(stopped, "Certificate", "fleet-tls"), one(render(NEEDED), "Certificate", "fleet-tls"))

    def test_backup_settings_join_the_charts_table(self) -> None:
        config = one(render(ALL), "ConfigMap")["data"]["assentd.toml"]
        self.assertEqual(config.count("[backup]"), 1)
        self.assertIn('[backup]\ndirectory = "/backups"\ncopy_hours = 6\n', config)

    def test_pruning_and_retention_are_written_only_on_request(self) -> None:
        self.assertNotRegex(one(render(ALL), "ConfigMap")["data"]["assentd.toml"], "history|retain_days")
        values = merged(BUCKET, {"anchor": {"retainDays": 0}, "settings": {"history": {"allow_short": True}}})
        config = one(render(values), "ConfigMap")["data"]["assentd.toml"]
        self.assertIn(
            '[history]\nallow_short = true\nallow_unproven = true\ncache_bytes = 268435456\nkeep = "7d"', config
        )
        self.assertIn("\nretain_days = 0\n", config)

    def test_the_erasure_time_can_be_set(self) -> None:
        manifests = render(merged(NEEDED, {"settings": {"erasure": {"within_minutes": 30}}}))
        self.assertIn("[erasure]\nwithin_minutes = 30\n", one(manifests, "ConfigMap")["data"]["assentd.toml"])

    def test_the_claim_template_is_as_the_api_server_stores_it(self) -> None:
        [claim] = one(render(NEEDED), "StatefulSet")["spec"]["volumeClaimTemplates"]
        self.assertEqual((claim["apiVersion"], claim["kind"]), ("v1", "PersistentVolumeClaim"))

    def test_additions_reach_nodes_and_jobs(self) -> None:
        values = merged({**BUCKET, **EXTRAS}, RESTORE)
        for spec in (pod(values), pod(values, "Job", "fleet-restore")):
            [container] = spec["containers"]
            self.assertEqual(container["env"][-1:], EXTRAS["extraEnv"])
            self.assertEqual(container["envFrom"], [{"secretRef": {"name": "bucket"}}, *EXTRAS["extraEnvFrom"]])
            self.assertEqual(container["volumeMounts"][-1:], EXTRAS["extraVolumeMounts"])
            self.assertEqual(spec["volumes"][-1:], EXTRAS["extraVolumes"])
            self.assertEqual(spec["initContainers"], EXTRAS["initContainers"])
            self.assertEqual(spec["securityContext"]["runAsUser"], 1000)
            self.assertNotIn("fsGroup", spec["securityContext"])
            self.assertTrue(spec["securityContext"]["runAsNonRoot"])
            self.assertFalse(container["securityContext"]["readOnlyRootFilesystem"])
            self.assertEqual(container["securityContext"]["capabilities"], {"drop": ["ALL"]})


class Egress(unittest.TestCase):
    def test_the_collector_is_reachable(self) -> None:
        self.assertEqual(egress(NEEDED), [])
        for url, rule in (
            ("http://otel.observability:4317", port(4317)),
            ("https://otel.example/", port(443)),
            ("http://192.0.2.7:4317", port(4317, "192.0.2.7/32")),
            ("http://[2001:db8::7]", port(80, "2001:db8::7/128")),
        ):
            self.assertEqual(egress(merged(NEEDED, {"settings": {"telemetry": {"otlp": url}}})), [rule])

    def test_the_archives_destinations_are_reachable(self) -> None:
        values = merged(BUCKET, {"anchor": {"url": "s3://books?endpoint=http://minio:9000&region=x"}})
        self.assertEqual(egress(values), [*ALL["networkPolicy"]["egress"], port(443), port(9000)])

    def test_an_operators_rule_is_not_widened(self) -> None:
        narrow = port(443, "192.0.2.0/24")
        for policy in ({"egress": [narrow]}, {"egress": [{"to": narrow["to"]}]}, {"configured": False}):
            values = merged(BUCKET, {"networkPolicy": policy})
            self.assertEqual(egress(values), values["networkPolicy"]["egress"])
