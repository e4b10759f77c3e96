"""Names that no program lists, from the string literals of the product's C files."""

import functools
import re

PRODUCT = ["controller", "csi", "goosefs", "lib", "mounter"]
TOKEN = re.compile(
    r"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])'|#include[^\n]*|"((?:\\.|[^"\\])*)\"""",
    re.DOTALL,
)
PROPERTY = r"(goosefs|fs|dfs|aws|hadoop)(\.[\w-]+)+(?<!\.io)"
VARIABLE = r"(AWS|AZURE|CSI|FLUID|GOOGLE|GOOSEFS|HADOOP|HF|IMAGE|KUBE[A-Z]*|MOUNT|NODE|NOTIFY|POD)_\w*[A-Z]|KUBECONFIG"
METRIC = r"(?<![\w./])(?:goosefs|fluid)_[a-z0-9_]*[a-z0-9](?![\w.%])"
# These name metrics of others, which would hide that one is no longer served. The master's own
# metrics come from servers.py.
METRIC_READERS = ("goosefs/cli/", "goosefs/master/")
ROUTE = r'gfs_http_route(?:_metrics\(|\w*\([^,()]+,\s*"([^"]+)")'


@functools.cache
def file_literals(path):
    return [text for text in TOKEN.findall(path.read_text()) if text]


def literals(directory):
    return {text for path in directory.rglob("*.[ch]") for text in file_literals(path)}


def file_entries(tree, path):
    name = str(path.relative_to(tree))
    code = path.read_text()
    serves_metrics = "metric" in code and not name.startswith(METRIC_READERS)
    for text in file_literals(path):
        names = re.sub(r"%(d|zu)", "N", text).split()
        if names and all(re.fullmatch(PROPERTY, x) for x in names):
            yield from (f"property {x}" for x in names)
        elif re.fullmatch(VARIABLE, text):
            yield f"environment {text}"
        elif serves_metrics:
            yield from (f"metric {found}" for found in re.findall(METRIC, text))
    # An option is read from the variable that is named after its property.
    for found in re.findall(r'\.property = "((?!goosefs\.)[\w.]+)"', code):
        yield f"environment {found.upper().replace('.', '_')}"
    component = re.match(r"controller/webhook|controller|csi|goosefs/fuse", name)
    for route in re.findall(ROUTE, code) if component else []:
        yield f"route {component[0]} {route or '/metrics'}"


def entries(tree):
    paths = (path for top in PRODUCT for path in (tree / top).rglob("*.[ch]"))
    return {entry for path in paths for entry in file_entries(tree, path)}
