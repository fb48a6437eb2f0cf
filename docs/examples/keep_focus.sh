#!/bin/sh
# Take one exposure through INDI, ask Rapid Analysis about the focus, and follow its advice.
# With the argument "sweep", take a focus sweep in any case. It needs indi-bin, curl and jq.
set -eu
: "${RAPID:=http://localhost:8080}" "${CAMERA:=CCD Simulator}" "${FOCUSER:=Focuser Simulator}"
: "${EXPOSURE_S:=3}" "${MOVE_TIMEOUT_S:=60}"
: "${STEP:=6000}" # Choose a step that widens stars in focus by about a quarter.
SWEEP_EXPOSURE_S=${SWEEP_EXPOSURE_S:-$(jq -n "[$EXPOSURE_S, 10] | min")}

advised() { echo "$advice" | jq -r ".$1"; }

fail() { echo "$1" >&2; exit 1; }

expose() { # Take an exposure of $1 seconds, and wait up to two minutes more until the advice includes it.
    name=frame_$(date +%s%N)
    indi_setprop -s "$CAMERA.UPLOAD_MODE.UPLOAD_LOCAL=On" -x "$CAMERA.UPLOAD_SETTINGS.UPLOAD_PREFIX=$name"
    indi_setprop -n "$CAMERA.CCD_EXPOSURE.CCD_EXPOSURE_VALUE=$1"
    sleep "$1"
    for _ in $(seq 600); do
        advice=$(curl -fsS --max-time 20 "$RAPID/api/focus")
        [ "$(advised file_name)" != "$name.fits" ] || return 0
        sleep 0.2
    done
    fail "$name.fits was not processed."
}

move() { # A move has succeeded only in INDI's state 1, which is Ok. A focuser that jams goes to Alert instead.
    position="$FOCUSER.ABS_FOCUS_POSITION.FOCUS_ABSOLUTE_POSITION"
    indi_setprop -n "$position=$1"
    indi_eval -w -t "$MOVE_TIMEOUT_S" "\"$position\"==$1 && \"$FOCUSER.ABS_FOCUS_POSITION._STATE\"==1" ||
        fail "The focuser has not reached $1."
}

expose "$EXPOSURE_S"
if [ "${1:-$(advised action)}" = sweep ]; then
    start=$(advised "current_position | round") || fail "The headers have no position of the focuser."
    for n in -3 -2 -1 0 1 2 3; do
        move $((start + n * STEP))
        expose "$SWEEP_EXPOSURE_S"
    done
    if [ "$(advised action)" = sweep ]; then move "$start"; fi # The minimum was not bracketed.
fi
advised message
if [ "$(advised action)" = move ]; then move "$(advised "position | round")"; fi
