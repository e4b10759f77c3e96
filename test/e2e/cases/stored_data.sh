# What each release has stored opens with today's programs: the cases of test/upgrade that need no
# old programs.
# shellcheck shell=bash

GFS_RESULTS='' test/upgrade/run "$BIN" test/upgrade/cases/stored_*.sh
