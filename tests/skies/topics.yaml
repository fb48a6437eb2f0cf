# The topics of the labels. A verdict has a topic if it shows a cause of one of the kinds, or matches one of the words.
# What matches `no_claim` is ignored: conditions, gaps, denials and normal values.
topics:
  cloud_or_light:
    kinds: [clouds, patchy_clouds, light_missing]
    words: [cloud, cirrus, haze, transparen, extinction, throughput, fainter, 'zero.?point', mag of light, '(light|flux)
        (is )?(missing|lost|loss|down)']
  focus:
    kinds: [focus, tilt]
    words: [focus, donut, doughnut]
  wide:
    kinds: [atmosphere, blur, focus]
    words: [seeing, fwhm, '\bwider?\b', \bbroad, atmosphere, image quality]
  elongated_or_moved:
    kinds: [tracking, wind_shake, motion, double_stars]
    words: [long stars, stars are (long|trails), elongat, elliptic, trail(ed|ing|s of \d), star trails, \btracking,
      not track, guiding, \bwind\b, \bshak, doubled, double (star|imag), '(telescope|mount) (has )?(moved|jumped|drift)']
  streak:
    kinds: [streaks]
    words: [streak, satellite, a(ero|ir)plane, aircraft, meteor]
  dome:
    kinds: [dark_part, cover_closed]
    words: ['(?<!light in the )\bdome', obstruct, shadow, of the field is (dark|vignetted)]
  lamp:
    kinds: [stray_light, bright_sky]
    words: [\blamp, stray light, extra light, light leak, times as bright]
  camera_fault:
    kinds: [dead_amps, noisy_amps, unstable_bias, read_out_failed, missing_detectors]
    words: ['(more|excess|extra) (read )?noise', noisy, 'read.?out fail', '\bamps?\b', amplifier, support]
  no_stars:
    kinds: [no_stars, cover_closed]
    words: [\bno (stars|sources|light)\b, starless]
  flat:
    kinds: []
    words: ['\bflats?\b(?![- ]top)']
  action:
    kinds: []
    words: [\bslew, '\bre-?(focus|point|acquire|cent[er])', focus (sweep|run|sequence), autofocus, donut pair, support,
      point away, look for (light|a lamp), '\b(check|inspect|set|move|adjust|close|open)\b[^.;]*\b(dome|cover|shutter|filter|focus|hexapod|mount|track|guid|camera(?!
        file)|cool|vent|lamp|collimat)']
no_claim: ['\bif\b([^.;]|\.\d)*', '[^.;:,]*\b(not (yet |be )?(checked|measured|known)|unchecked|unknown|skipped)\b[^.;]*',
  '\bno (sign of )?(clouds?|transparency|streaks?|trailing|elongation|defocus)\b', 'transparency (0\.9[7-9]|1\.\d|(9[7-9]|1\d\d)
    ?%)', '(ellipticity|elongation) (0\.0|0\.1|1\.[01])']
