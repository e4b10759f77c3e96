# The names, below $TOOLS, of what `setup` installs. Sourced, not run.
# shellcheck shell=bash disable=SC2034

AZURITE_VERSION=3.37.0
AZURE_SDK_VERSION=12.31.1

AZURITE=azurite-$AZURITE_VERSION
AZURE_SDK=azure-storage-blob-$AZURE_SDK_VERSION
