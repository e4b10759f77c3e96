# The kernels that `script/test kernels` boots. Sourced, not run.
# shellcheck shell=bash

# Linux version: the Debian release that has it.
# shellcheck disable=SC2034
declare -A KERNEL_SUITES=([5.10]=bullseye [6.1]=bookworm)

# A part of the name of each unpacked kernel, so that one with other modules is unpacked anew.
# shellcheck disable=SC2034
KERNEL_LAYOUT=3
