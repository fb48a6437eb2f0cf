# How the files of other programs are recognised. Every entry that matches a file applies, the earlier ones first.
# `ProductRule` in processed_files.py describes the fields. The headers of real files are in the sources.

# Smart telescopes and capture programs
- program: Seestar
  kind: stack
  header: {CREATOR: Seestar, STACKCNT: &several '^(?!0*[01](\.0*)?$)\d'}
  count: STACKCNT
  total_s: TOTALEXP
  source: &seestar https://github.com/geeksville/starbash/tree/2c12a51/doc/fits/seestar
- program: Seestar
  kind: stack
  path: '/(DSO_)?Stacked_(?P<count>\d+)_[^/]*$'
  count: count
  source: *seestar
- program: DWARF
  kind: stack
  path: '/stacked-16_([^/]*_(?P<frame_s>[\d.]+)s\d+_)?[^/]*$'
  total_s: EXPTIME EXP
  frame_s: frame_s
  source: &dwarf https://github.com/geeksville/starbash/tree/2c12a51/doc/fits/dwarf3
- program: DWARF
  kind: stack
  header: {ORIGIN: DWARFLAB, NAXIS3: '^3$'}
  total_s: EXPTIME EXP
  source: *dwarf
- program: DWARF
  path: '/DWARF_DARK/'
  keys: {IMAGETYP: DARK}
  source: *dwarf
- program: DWARF
  header: {ORIGIN: DWARFLAB, OBJECT: .}
  keys: {IMAGETYP: LIGHT}
  source: *dwarf
- program: DWARF  # The headers of its masters are empty.
  kind: stack
  path: '/(?P<type>bias|dark|flat)_(exp_(?P<seconds>[\d.]+)_)?gain_(?P<gain>\d+)_bin_(?P<bin>\d)(_ir_\d|_-?\d+C_stack_\d+)?\.fits$'
  keys: {IMAGETYP: $type, EXPTIME: $seconds, GAIN: $gain, XBINNING: $bin}
  source: &dwarf_masters https://github.com/geeksville/starbash/blob/2c12a51/src/starbash/dwarf3.py
- {program: DWARF, path: '/flat_gain_\d+_bin_\d_ir_0\.', keys: {FILTER: VIS}, source: *dwarf_masters}
- {program: DWARF, path: '/flat_gain_\d+_bin_\d_ir_1\.', keys: {FILTER: Astro}, source: *dwarf_masters}
- {program: DWARF, path: '/flat_gain_\d+_bin_\d_ir_2\.', keys: {FILTER: Duo-Band}, source: *dwarf_masters}
- program: ASIAIR
  kind: stack
  header: {CREATOR: ASIAIR, STACKCNT: *several}
  count: STACKCNT
  source: https://github.com/geeksville/starbash/blob/2c12a51/doc/fits/malformedasimaster.txt
- program: SharpCap
  kind: stack
  path: '/Stack_(\d+bits_)?(?P<count>\d+)frames_(?P<seconds>\d+)s[^/]*$'
  count: count
  total_s: seconds
  source: https://github.com/SharpAstro/tianwen/blob/1842d2fa/docs/plans/astro-archive-survey.md
- program: SharpCap  # Its single exposures have SUBEXP too.
  kind: stack
  header: {SWCREATE: SharpCap}
  total_s: EXPTIME
  frame_s: SUBEXP
  source: &tianwen https://github.com/SharpAstro/tianwen/blob/1842d2fa/src/TianWen.Lib.Tests/FitsIntegrationMarkerTests.cs

# Stacking programs
- program: Astro Pixel Processor
  kind: stack
  header: {CALFRAME: .}
  keys: {IMAGETYP: $CALFRAME, FILTER: $FILT-1}
  source: &photonfinder https://github.com/bcolyn/PhotonFinder/blob/033f6157/tests/sample_headers.py
- program: Astro Pixel Processor
  kind: stack
  header: {SOFTWARE: Astro Pixel Processor, INTEGRAT: .}
  count: NUMFRAME
  total_s: EXPTIME
  keys: {IMAGETYP: LIGHT, FILTER: $FILT-1}
  source: *photonfinder
- program: Astro Pixel Processor
  kind: stack
  header: {SOFTWARE: Astro Pixel Processor, NUMFRAME: *several}
  count: NUMFRAME
  total_s: EXPTIME
  source: *tianwen
- {program: Astro Pixel Processor, kind: copy, header: {SOFTWARE: Astro Pixel Processor}, source: *photonfinder}
- program: DeepSkyStacker
  kind: stack
  header: {SOFTWARE: DeepSkyStacker, NCOMBINE: *several}
  count: NCOMBINE
  total_s: EXPTIME
  source: https://github.com/deepskystacker/DSS/blob/01c00037/DeepSkyStackerKernel/FITSUtil.cpp
- program: DeepSkyStacker
  kind: stack
  header: {SOFTWARE: DeepSkyStacker}
  path: '/Autosave\d*\.[^/]*$'
  total_s: EXPTIME
  source: &dss https://github.com/deepskystacker/DSS/blob/01c00037/DeepSkyStackerKernel/StackingEngine.cpp
- {program: DeepSkyStacker, kind: copy, path: '\.(cal|reg)\.[^/]*$', source: *dss}
- program: Siril
  kind: stack
  header: {PROGRAM: Siril, STACKCNT: *several}
  count: STACKCNT
  total_s: LIVETIME
  source: https://github.com/geeksville/starbash/blob/2c12a51/doc/fits/typ-processed-file.txt
- program: Siril
  kind: copy
  path: '/(r|pp|bkg)_[^/]*$'
  source: https://github.com/geeksville/starbash/blob/2c12a51/doc/poc/gk_OSC_Preprocessing.ssf
- program: PixInsight  # The count is in the history, from which our readers take it.
  kind: stack
  header: {NINTEGRA: *several}
  count: NINTEGRA
  source: *photonfinder
- program: PixInsight
  kind: copy
  path: '[_-](c|cc|d|r)\.[^/]*$'
  source: https://github.com/jarmoruuth/AutoIntegrate/blob/8e7b1f7/AutoIntegrateEngine.js
- {program: ASTAP, kind: stack, header: {LUM_CNT: *several}, count: LUM_CNT, total_s: EXPTIME, source: *tianwen}

# Conventions of no single program
- {kind: stack, header: {STACKCNT: *several}, count: STACKCNT, total_s: TOTALEXP LIVETIME}
- {kind: stack, header: {IMAGETYP IMGTYPE OBSTYPE OBS-TYPE OBS_TYPE FRAMETYP EXPTYPE IMTYPE FRAME: master}, count: NCOMBINE}
- {kind: stack, header: {ZBITPIX BITPIX: '^-'}, path: &combined '(master|stack|combine|comb[ _-]?(bias|zero|dark|flat)|median|integration)[^/]*$', count: NCOMBINE, is_guess: true}
- {kind: stack, header: {ZNAXIS3 NAXIS3: '^3$'}, path: *combined, count: NCOMBINE, is_guess: true}
- {kind: stack, path: '/master[ _-]?(bias|offset|dark|flat|light)(?![^/]*[_-]0\d+\.)[^/]*$', count: NCOMBINE, is_guess: true}
- {kind: stack, path: '/(bias|dark|flat)_(?P<count>\d+)_frames[^/]*$', count: count, is_guess: true}
- {kind: coadd, header: {NCOMBINE NSTACK NUMSTACK NSTACKED: *several}}
- {kind: coadd, header: {COMBINED: '^(T|True|1|Y|Yes|On)$'}}
- {kind: copy, header: {RLEVEL: '^0*[1-9]'}}
- {kind: copy, header: {ZBITPIX BITPIX: '^-'}}
- {kind: copy, header: {ZNAXIS3 NAXIS3: '^3$'}}
- {kind: copy, path: '[_-](cal|red|proc|calibrated|reduced)\.[^/]*$'}
- {kind: copy, path: '/((pre)?process(ed)?|calibrated|registered|aligned|reduced|debayered|cosmetized)/'}
# Calibration frames without a type
- {header: {OBJECT: '^(bias|dark|flat)$'}, keys: {IMAGETYP: $OBJECT}, is_guess: true}
- {path: '/(?P<type>bias|dark|flat|dark[ _-]?flat|flat[ _-]?dark)(e?s)?([ _.-]?\d[^/]*|[_-][^/]*\d[^/]*|\.[^/]*)$', header: {OBJECT: '^$'}, keys: {IMAGETYP: $type}, is_guess: true}
- {path: '/(?P<type>bias|dark|flat|dark[ _-]?flat|flat[ _-]?dark)(e?s)?/[^/]*$', keys: {IMAGETYP: $type}, is_guess: true}
