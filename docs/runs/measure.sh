#!/usr/bin/env bash
# Measures the runs of plan.txt that are not stored here yet, stores them, and regenerates docs/experiments.md.
# Each line of the plan has a folder, a sample program and its arguments. Delete a folder to measure it again.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
mkdir -p out
status=0

while read -r -u 3 name program arguments; do
    stored="docs/runs/$name"
    if grep -qsF -- "\"arguments\": \"$arguments\"" "$stored/run.json"; then
        continue
    fi

    read -r -a words <<< "$arguments"
    if ! dotnet run -c Release --project "samples/$program" -- "${words[@]}" | tee "out/$name.log"; then
        [[ ${PIPESTATUS[0]} != 130 ]] || exit 130
        echo "$name failed and was not stored; see out/$name.log" >&2
        status=1
        continue
    fi

    measured=$(dirname "$(sed -n 's/^Written: //p' "out/$name.log")")
    mkdir -p "$stored"
    # run.json comes last, because it marks the run as stored.
    cp "$measured/samples.csv" "$measured/run.json" "$stored"
done 3< docs/runs/plan.txt

MINIMILVUS_WRITE_DOCS=1 dotnet test tests/Experiments.Tests -c Release --filter PublishedRunTests
exit $status
