# shellcheck shell=bash
# Runs the stages of scripts/test and counts them. The caller sets `logs` to a folder for their output.
# A stage is skipped when it exits with 77, or with `skip_code` if that is set. Each line of its output
# that begins with "SKIPPED: " is one more skipped test.

passed=0
failed=0
skipped=0
started=$SECONDS
declare -A stage_name=() stage_begun=() # by process id

log_of() { echo "${logs:?}/${1//[^a-zA-Z0-9]/_}.log"; } # NAME

tell() { printf '[%4ds] %s\n' "$((SECONDS - started))" "$1"; }

skip() { # NAME REASON
  skipped=$((skipped + 1))
  tell "skip  $1: $2"
}

timed() { # FILE COMMAND...: adds its CPU seconds to the file, and sends all its output to stdout
  local TIMEFORMAT='%U %S'
  { time "${@:2}" 2>&1; } 2>>"$1"
}

# In the background, so that this shell can react to a signal while the stage runs.
begin_stage() { # NAME COMMAND...
  local cpu_file
  cpu_file=$(log_of "$1").cpu
  : >"$cpu_file"
  (
    trap - INT QUIT
    timed "$cpu_file" "${@:2}"
  ) >"$(log_of "$1")" 2>&1 &
  stage_name[$!]=$1
  stage_begun[$!]=$SECONDS
}

count_stage() { # PID EXIT_CODE
  local name=${stage_name[$1]} took=$((SECONDS - ${stage_begun[$1]}))s code=$2 log part failures tests
  unset "stage_name[$1]"
  log=$(log_of "$name")
  took+=$(awk '{ cpu += $1 + $2 } END { printf ", %.0fs of CPU", cpu }' "$log.cpu")
  # ctest says how many it ran, and tests/e2e/conftest.py says it of pytest.
  read -r failures tests < <(sed -nE 's/^(.* tests passed,|pytest:) ([0-9]+) tests failed out of ([0-9]+)$/\2 \3/p' "$log")
  if [ "$code" -eq 0 ]; then
    passed=$((passed + ${tests:-1}))
    tell "ok    $name ($took)"
  elif [ "$code" -eq 77 ] || [ "$code" = "${skip_code:-}" ]; then
    skip "$name" "$(tail -n 1 "$log")"
    return
  else
    failures=$((${failures:-0} > 0 ? failures : 1))
    failed=$((failed + failures))
    passed=$((passed + (${tests:-1} > failures ? ${tests:-1} - failures : 0)))
    tell "FAIL  $name ($took), last lines of $log:"
    tail -n 60 "$log"
  fi
  while read -r part; do
    skip "$name" "$part"
  done < <(sed -n 's/^SKIPPED: //p' "$log" | sort -u)
}

# Counts stages as they end, until at most COUNT still run.
await_stages() { # COUNT
  local pid
  while [ "${#stage_name[@]}" -gt "$1" ]; do
    for pid in "${!stage_name[@]}"; do
      if [ "$1" -eq 0 ] || ! kill -0 "$pid" 2>/dev/null; then
        wait "$pid"
        count_stage "$pid" "$?"
      fi
    done
    [ "${#stage_name[@]}" -le "$1" ] || sleep 0.2
  done
}

stage() { # NAME COMMAND...: runs alone
  await_stages 0
  begin_stage "$@"
  await_stages 0
}

paired_stage() { # NAME COMMAND...: runs beside one other paired stage
  await_stages 1
  begin_stage "$@"
}

finish() { # also ends what still runs in the background
  await_stages 0
  echo "$passed passed, $failed failed, $skipped skipped"
  stop_stages "$((failed > 0))"
}

descendants() { # PID
  local child children
  read -ra children < <(cat /proc/"$1"/task/*/children 2>/dev/null)
  for child in "${children[@]}"; do
    echo "$child"
    descendants "$child"
  done
}

stop_stages() { # EXIT_CODE
  local pids
  trap '' INT TERM HUP
  mapfile -t pids < <(descendants "$$")
  kill -TERM "${pids[@]}" 2>/dev/null
  wait
  exit "$1"
}
trap 'stop_stages 129' HUP
trap 'stop_stages 130' INT
trap 'stop_stages 143' TERM
