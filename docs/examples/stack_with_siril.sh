#!/bin/sh
# Calibrate each set of a folder from `rapid night keep --by-target` with its own frames, and stack all into result.fit.
set -e
work=$(mktemp -d)
run() { printf '%s\n' "requires 1.0.0" "$@" > "$work/script.ssf"; siril-cli -d "$PWD" -s "$work/script.ssf"; }
load() { run "cd $set/$1" "convert $1 -out=$work/$n"; }
mkdir "$work/all"
n=0
for set in $(find . -name lights -exec dirname {} \; | sort); do
    n=$((n + 1)) for_flats="" for_lights=""
    for kind in biases darkflats darks; do
        [ -d "$set/$kind" ] || continue
        load $kind
        run "cd $work/$n" "stack $kind rej 3 3 -nonorm"
        [ $kind = darks ] || for_flats="-bias=${kind}_stacked"
        [ $kind = darkflats ] || for_lights="-dark=${kind}_stacked"
    done
    if [ -d "$set/flats" ]; then
        load flats
        run "cd $work/$n" "preprocess flats ${for_flats:-$for_lights}" "stack pp_flats rej 3 3 -norm=mul"
        for_lights="$for_lights -flat=pp_flats_stacked"
    fi
    load lights
    run "cd $work/$n" "preprocess lights $for_lights"
    for file in "$work/$n"/pp_lights_*.fit; do mv "$file" "$work/all/${n}_${file##*/}"; done
done
run "cd $work/all" "convert light -out=../final" "cd ../final" "register light" "stack r_light rej 3 3 -norm=add -weighted -out=../result"
mv "$work/result.fit" .
rm -r "$work"
