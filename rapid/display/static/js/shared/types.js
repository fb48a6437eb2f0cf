// Types of the API's documents, as far as the checked scripts use them. The models are in rapid/display/models.py.

/** @typedef {{code: string, text: string, value: ?number, error: ?number, names: string[]}} Action */

/**
 * @typedef {object} Headline
 * @property {string} mark
 * @property {string} word
 * @property {string} grade
 * @property {string} qualifier
 * @property {string} reason
 * @property {string} advice
 * @property {Action[]} actions
 * @property {string[]} also
 * @property {string[]} further_advice
 * @property {?string} cause
 * @property {string} cause_title
 * @property {?string} so_far
 * @property {boolean} is_plain
 */

/**
 * @typedef {object} CurrentVerdict
 * @property {Headline} headline
 * @property {(Action & {state: string, is_in_alert: boolean})[]} actions
 * @property {string} currency
 * @property {string} currency_note
 * @property {boolean} is_outdated
 * @property {string[]} past_causes
 */

/**
 * @typedef {object} ExposureRow
 * @property {CurrentVerdict} current
 * @property {number} exposure_id
 * @property {number} day_obs
 * @property {number} seq_num
 * @property {string} name
 * @property {string} short_name
 * @property {number} version
 * @property {string} image_type
 * @property {boolean} is_sky
 * @property {boolean} is_spectrum
 * @property {boolean} is_for_focus
 * @property {number} n_finished
 * @property {number} n_failed
 * @property {number} n_expected
 * @property {Record<string, string>} faults
 * @property {string} pipeline
 * @property {number} place
 * @property {?string} file_name
 * @property {boolean} is_single_file
 * @property {boolean} is_undated
 * @property {?string} first_seen
 * @property {?string} begin
 * @property {?string} physical_filter
 * @property {?string} object_name
 * @property {?number} exposure_time_s
 * @property {?number} elevation_deg
 * @property {?number} focus_z_mm
 * @property {string[]} pipelines
 * @property {boolean} has_build
 * @property {Headline} headline
 * @property {Record<string, number | string | boolean | null>} metrics
 * @property {Record<string, {value: ?number, limit: number, baseline: ?number, judgement: string, is_wide?: boolean}>} checks
 */

/**
 * @typedef {object} Tile
 * @property {string} id
 * @property {string} title
 * @property {string} unit
 * @property {number} decimals
 * @property {string[]} keys
 * @property {?[number, number]} range
 * @property {?number} low
 * @property {?number} high
 */

/**
 * @typedef {object} Camera
 * @property {string} name
 * @property {{id: number, name: string, x_mm: number, y_mm: number, width_mm: number, height_mm: number}[]} detectors
 * @property {Record<string, Tile[]>} tiles
 * @property {Record<string, {value: number, source: string}>} goals
 * @property {string[]} columns
 * @property {boolean} has_hexapod
 * @property {?number} focuser_step_mm
 * @property {string} image_viewer
 */

/** @typedef {{author: string, text: string, exposure_id: ?number, created_at: string}} LogEntry */
/** @typedef {{altitude_deg: number, dusk: string, dawn: string}} SunCrossing */
/** @typedef {{x0_mm: number, x1_mm: number, y0_mm: number, y1_mm: number}} Rectangle */
/** @typedef {Rectangle & {detector_name: string, amplifier: ?string}} Component */

/**
 * @typedef {object} Evidence
 * @property {string} kind
 * @property {{requirement: string, title: string, value: ?number, limit: number, is_upper: boolean, unit: string, judgement: string, source: string}[]} checks
 * @property {{text: string, grade: string}[]} graded_causes
 * @property {Component[]} components
 * @property {string} component_names
 * @property {string} amplifier_names
 * @property {?number} focus_correction_um
 */

export {};
