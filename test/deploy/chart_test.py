"""The chart as Helm renders it. Usage: chart_test.py HELM [TEST...]"""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml

CHART = "deploy/chart/fluid"
OLD_ROOT = ("--set", "runtime.mountRoot=/runtime-mnt")
PLUGIN = ("DaemonSet", "csi-nodeplugin-fluid")
PLUGIN_RIGHTS = ("ClusterRoleBinding", "goosefs-node-plugin")
NODE_POLICY = ("ValidatingAdmissionPolicyBinding", "fluid-node-labels")
WORKLOADS = {
    "csi": PLUGIN,
    "dataset": ("Deployment", "dataset-controller"),
    "goosefsruntime": ("Deployment", "goosefsruntime-controller"),
    "dataprocess": ("Deployment", "dataprocess-controller"),
    "webhook": ("Deployment", "goosefs-webhook"),
}


def run(*command):
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError(result.stderr)
    return result.stdout


def by_name(text):
    return {
        (item["kind"], item["metadata"]["name"]): item
        for item in yaml.safe_load_all(text)
        if item
    }


def template(*options, chart=CHART):
    return by_name(run(HELM, "template", "fluid", chart, "-n=fluid-system", *options))


def generated(*options):
    """The objects of deploy/generate, without the namespace that Helm creates itself."""
    with tempfile.TemporaryDirectory() as directory:
        run("deploy/generate", "--output", directory, *options)
        files = sorted(Path(directory).iterdir())
        objects = by_name("\n---\n".join(file.read_text() for file in files))
    del objects["Namespace", "fluid-system"]
    return objects


def pod(objects, workload):
    return objects[workload]["spec"]["template"]


def host_paths(objects):
    volumes = pod(objects, PLUGIN)["spec"]["volumes"]
    return {v["name"]: v["hostPath"]["path"] for v in volumes if "hostPath" in v}


class Chart(unittest.TestCase):
    maxDiff = None

    def test_helm_and_the_generator_agree(self):
        for options in (
            (),
            ("--set", "webhook.enabled=true", "--set", "monitoring.enabled=true"),
            ("--set", "csi.nodeIdentity=kubelet", "--set", "launchMode=process"),
            ("--set", "runtime.mountRoot=/var/lib/fluid/mnt"),
        ):
            with self.subTest(options):
                self.assertEqual(template(*OLD_ROOT, *options), generated(*options))
        beside = ("-f", f"{CHART}/beside-fluid.yaml")
        self.assertEqual(template(*beside), generated(*beside))

    def test_defaults_need_only_what_managed_nodes_have(self):
        for path in host_paths(template()).values():
            self.assertRegex(path, "^/(var/lib|run|sys)/|^/proc$")

    def test_the_plugin_gets_rights_only_with_the_policy_that_bounds_them(self):
        for version, bounded in (
            ("1.22.0", False),
            ("v1.29.15-eks-b707fbb", False),
            ("v1.30.0-gke.1167000", True),
            ("v1.33.4+k3s1", True),
        ):
            with self.subTest(version):
                objects = template("--kube-version", version)
                self.assertEqual(NODE_POLICY in objects, bounded)
                self.assertEqual(PLUGIN_RIGHTS in objects, bounded)
                self.assertEqual(WORKLOADS["dataprocess"] in objects, bounded)
                self.assertEqual("kubelet-conf" in host_paths(objects), not bounded)

    def test_the_identity_can_be_chosen(self):
        self.assertNotIn(PLUGIN_RIGHTS, template("--set=csi.nodeIdentity=kubelet"))
        old = template("--kube-version=1.29.0", "--set=csi.nodeIdentity=serviceAccount")
        self.assertIn(PLUGIN_RIGHTS, old)
        self.assertNotIn("kubelet-conf", host_paths(old))
        with self.assertRaisesRegex(RuntimeError, "must be serviceAccount, kubelet"):
            template("--set=csi.nodeIdentity=node")

    def test_the_keeper_has_no_token(self):
        spec = pod(template(), PLUGIN)["spec"]
        self.assertIs(spec["automountServiceAccountToken"], False)
        with_token = [
            container["name"]
            for container in spec["containers"]
            if any(mount["name"] == "token" for mount in container["volumeMounts"])
        ]
        self.assertEqual(with_token, ["plugins"])

    def test_only_the_new_mount_root_changes_selectors(self):
        new, old = template(), template(*OLD_ROOT)
        for workload in (PLUGIN, WORKLOADS["dataset"], WORKLOADS["goosefsruntime"]):
            of_releases = {"matchLabels": {"app": workload[1]}}
            self.assertEqual(old[workload]["spec"]["selector"], of_releases)
            self.assertNotEqual(new[workload]["spec"]["selector"], of_releases)

    def test_each_workload_takes_its_own_scheduling_values(self):
        options = ["--set=webhook.enabled=true"]
        for key in WORKLOADS:
            options += [
                f"--set={key}.priorityClassName={key},{key}.nodeSelector.pool={key}",
                f"--set={key}.tolerations[0].key={key},{key}.podAnnotations.of={key}",
            ]
        objects = template(*options)
        for key, workload in WORKLOADS.items():
            with self.subTest(key):
                spec = pod(objects, workload)["spec"]
                metadata = pod(objects, workload)["metadata"]
                self.assertEqual(spec["priorityClassName"], key)
                self.assertEqual(spec["tolerations"], [{"key": key}])
                self.assertEqual(
                    spec["nodeSelector"], {"kubernetes.io/os": "linux", "pool": key}
                )
                self.assertEqual(metadata["annotations"]["of"], key)

    def test_controllers_that_create_pods_get_the_selinux_type(self):
        objects = template("--set=runtime.seLinuxType=spc_t")
        for key in ("goosefsruntime", "dataprocess"):
            (container,) = pod(objects, WORKLOADS[key])["spec"]["containers"]
            self.assertIn({"name": "SELINUX_TYPE", "value": "spc_t"}, container["env"])

    def test_the_runtimes_controller_gets_the_priority_class(self):
        objects = template("--set=runtime.priorityClassName=high")
        (container,) = pod(objects, WORKLOADS["goosefsruntime"])["spec"]["containers"]
        self.assertIn(
            {"name": "PRIORITY_CLASS_NAME", "value": "high"}, container["env"]
        )

    def test_the_values_of_the_last_release_are_enough(self):
        """`helm upgrade --reuse-values` renders with those in place of values.yaml."""
        with tempfile.TemporaryDirectory() as directory:
            chart = f"{directory}/fluid"
            run("cp", "-rL", CHART, chart)
            values = run("git", "show", f"c1dc7b61:{CHART}/values.yaml")
            Path(chart, "values.yaml").write_text(values)
            objects = template("--set=webhook.enabled=true", chart=chart)
        self.assertEqual(host_paths(objects)["mount-root"], "/runtime-mnt")
        for workload in WORKLOADS.values():
            name = pod(objects, workload)["spec"]["priorityClassName"]
            self.assertIn(("PriorityClass", name), objects)


if __name__ == "__main__":
    HELM = sys.argv.pop(1)
    unittest.main()
