#!/usr/bin/env bash
# Runs cluster tests on several versions of Kubernetes, and writes a table to TARGET/compat. `make compat` runs this.
# Usage: compat.sh TARGET VERSION=PROGRAM...  PROGRAM is a build of controlplane/versioned, or the control plane itself.
set -euo pipefail
target=$1
shift
out=$target/compat
rm -rf "$out" "$target"/tmp/behavior-*
mkdir -p "$out"

# Each line is a row of the table, and the prefixes of its tests.
rows='writes and hints|admission::
match conditions and validation|chart::scope:: validation::
Events|events:: controller::a_node_loses_its_zone
certificates|certificates:: chart::admission_policy::
Lease, opt-out, chart objects, check|lease:: controller::an_opt_out chart::api_server::every_object check::check_passes
behavior without zonewise, as below|long::behavior::'

status=0
for argument; do
  version=${argument%%=*}
  printf '\n== Kubernetes %s\n' "$version"
  read -ra filters <<<"$(cut -d'|' -f2 <<<"$rows" | xargs)"
  # Older API servers reject PreferSameZone and PreferSameNode.
  [[ $version > v1.34 ]] || filters+=(--skip admission::prefer_same_)
  ZONEWISE_KUBERNETES=${argument#*=} cargo test --workspace --test cluster -- --include-ignored --test-threads 4 "${filters[@]}" |
    tee "$out/$version.log" || status=1

  {
    printf 'Kubernetes|%s\n---|---\n' "$version"
    while IFS='|' read -r row prefixes; do
      for prefix in $prefixes; do
        grep -q "^test $prefix" "$out/$version.log" || { echo "no test matches $prefix; update tests/compat.sh" >&2; status=1; }
      done
      awk -v row="$row" -v tests="^(${prefixes// /|})" '$2 ~ tests && $3 == "..." { ran++; passed += $4 == "ok" }
        END { printf "tests: %s|%d of %d pass\n", row, passed, ran }' "$out/$version.log"
    done <<<"$rows"
    # The test names this file after the version that the API server reports.
    cat "$target/tmp/behavior-$version" || status=1
  } >"$out/$version.column"
done

echo
{
  printf 'Run on %s with `make compat`.\n\n' "$(date +%F)"
  awk -F'|' '{ row[FNR] = $1; cell[FNR, FILENAME] = $2 }
    END { for (i = 1; i in row; i++) { printf "| %s |", row[i]; for (j = 1; j < ARGC; j++) printf " %s |", cell[i, ARGV[j]]; print "" } }' \
    "$out"/*.column
} | tee "$out/results.md"
exit "$status"
