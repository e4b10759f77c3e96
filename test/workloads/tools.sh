# The names, below $TOOLS, of what test/workloads/setup installs. Sourced, not run.
# shellcheck shell=bash disable=SC2034

. test/stores/tools.sh

TORCH_VERSION=2.13.0
PYTHON_PACKAGES=(transformers==5.27.1 tensorboard==2.22.0 pyarrow==27.0.0 duckdb==2.0.1 h5py==3.16.0)
MODEL=distilbert/distilgpt2

FRAMEWORKS=frameworks-$TORCH_VERSION-$(cksum <<<"${PYTHON_PACKAGES[*]}" | cut -d ' ' -f 1)
MODEL_FILES=${MODEL#*/}
