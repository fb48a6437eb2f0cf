#!/bin/sh
# Take one exposure through INDI, ask Rapid Analysis about the focus, and follow its advice.
# With the argument "sweep", take a focus sweep in any case. It needs indi-bin, curl and jq.
set -eu
: "${RAPID:=http://localhost:8080}" "${CAMERA:=CCD Simulator}" "${FOCUSER:=Focuser Simulator}"
: "${EXPOSURE_S:=3}" "${STEP:=6000}" # Choose a step that widens stars in focus by about a quarter.

advised() { echo "$advice" | jq -r ".$1"; }

expose() { # Take an exposure, and wait until the advice includes it.
    name=frame_$(date +%s%N)
    indi_setprop -s "$CAMERA.UPLOAD_MODE.UPLOAD_LOCAL=On" -x "$CAMERA.UPLOAD_SETTINGS.UPLOAD_PREFIX=$name"
    indi_setprop -n "$CAMERA.CCD_EXPOSURE.CCD_EXPOSURE_VALUE=$EXPOSURE_S"
    for _ in $(seq 600); do
        advice=$(curl -fsS --max-time 20 "$RAPID/api/focus")
        [ "$(advised file_name)" = "$name.fits" ] && return
        sleep 0.2
    done
    echo "$name.fits was not processed." >&2 && exit 1
}

move() {
    position="$FOCUSER.ABS_FOCUS_POSITION.FOCUS_ABSOLUTE_POSITION"
    indi_setprop -n "$position=$1"
    indi_eval -w -t 60 "\"$position\"==$1 && \"$FOCUSER.ABS_FOCUS_POSITION._STATE\"==1"
}

expose
if [ "${1:-$(advised action)}" = sweep ]; then
    start=$(advised current_position)
    for n in -3 -2 -1 0 1 2 3; do move $((start + n * STEP)) && expose; done
    [ "$(advised action)" != sweep ] || move "$start" # The minimum was not bracketed.
fi
advised message
[ "$(advised action)" != move ] || move "$(advised position)"
