# Deliberate bugs for `make mutants`. Each is a small change of the source that a replayed night must detect.
# why: the consequence of the bug. I1 to I9 are the invariants in docs/explanation/architecture.md.
# nights: the nights that are replayed, in this order. With --thorough, all others follow.
- name: completion is a counter
  file: rapid/job_queue/lua/jobs.lua
  find: '+ redis.call("SREM", P .. "unsettled:" .. batch, unpack(detectors, from, math.min(from + 999, #detectors)))'
  replace: '+ #redis.call("SPOP", P .. "unsettled:" .. batch, #detectors)'
  why: I4. Quarantined and failed detectors are no longer distinguished from finished ones.
  nights: [late_detectors, worker_massacre]
- name: no fencing
  file: rapid/job_queue/lua/jobs.lua
  find: 'if token == result.token and state == "held" then'
  replace: "if state then"
  also:  # A worker that was frozen also checks its lease before it stores its result.
    - file: rapid/job_queue/lua/jobs.lua
      find: |2
            if fields.lease_ms and state == "held" and holder == id and token == own_token then
              redis.call("ZADD", c.P .. "timers", c.now + Base.lease_time(c, fields.lease_ms), "L" .. job)
      replace: |2
            if true then
              redis.call("ZADD", c.P .. "timers", c.now + Base.lease_time(c, fields.lease_ms or 2000), "L" .. job)
  why: I3. A worker whose lease has expired completes a job that was reassigned.
  nights: [worker_massacre]
- name: no re-gather
  file: rapid/job_queue/lua/schedule.lua
  find: "return has_become_complete\n    or has_awaited_raws\n    or "
  replace: "return false and "
  why: I4. Results that arrive after the summary are never shown.
  nights: [late_detectors]
- name: gathered twice
  file: rapid/job_queue/lua/gathers.lua
  find: 'local version = redis.call("HINCRBY", key, "version", 1)'
  replace: 'local version = redis.call("HINCRBY", key, "version", 1) if version == 1 then Schedule.gather_at(c, batch, c.now) return version end'
  why: I4. An exposure is gathered again although nothing has changed.
  nights: [clean]
- name: a dead worker's jobs stay with it
  file: rapid/job_queue/lua/jobs.lua
  find: 'if held ~= "held" or holder ~= id then'
  replace: "if true then"
  why: I7. Leases expire, but their jobs do not return to the queue.
  nights: [worker_massacre]
- name: a raw that was set aside and mended stays so
  file: rapid/head/fan_out.py
  find: "if is_quarantined and not await self._quarantine.release(quarantined_uri, raw):"
  replace: "if False:"
  why: I1. A repaired raw has a result and is still listed as quarantined.
  nights: [late_detectors]
- name: control counts for the exposure in progress
  file: rapid/head/fan_out.py
  find: "if exposure.choice is None or"
  replace: "if True or"
  also:  # The job queue also keeps the control state that was chosen first.
    - file: rapid/job_queue/lua/batches.lua
      find: "local excluded, superseded = cjson.decode(excluded_json), cjson.decode(deferred_json)"
      replace: "local excluded, superseded = cjson.decode(excluded_json), cjson.decode(deferred_json)\n  redis.call('HSET', key, 'spec', spec)"
  why: I9. A change made while an image is read out must wait for the next.
  nights: [ocs_session]
- name: a calib that failed its tests is certified
  file: rapid/stores/calibs/store.py
  find: "state=CalibState.CERTIFIED if verified is None or verified.is_success else CalibState.REJECTED,"
  replace: "state=CalibState.CERTIFIED,"
  why: A bad flat spoils every image of the night.
  nights: [bad_flat]
- name: the head forgets what a restarted server lost
  file: rapid/head/role.py
  find: "Redis was restarted: comparing all raws again\", token=fencing_token)"
  replace: "Redis was restarted\", token=fencing_token)\n                return True"
  why: I2. The jobs that were enqueued last are lost with the server's last writes.
  nights: [redis_outage]
- name: nothing is shed
  file: rapid/head/decide.py
  find: "if time_to_cadence_ratios[level] > policy.step_down_at:"
  replace: "if False:"
  why: The system falls behind and does not say so.
  nights: [cloudy]
- name: a quarantined raw settles nothing
  file: rapid/head/quarantine.py
  find: "select_keys(exposure.quarantine_reasons, expected)"
  replace: "{}"
  why: I1, I4. The exposure waits for a raw that will never be read.
  nights: [late_detectors]
- name: gain is forgotten
  file: payloads/plugin.py
  find: 'return 1.0 if self.unit == "electron" else'
  replace: 'return 1.1 if self.unit == "electron" else'
  why: The measured fluxes and sky levels must match the simulated ones.
  nights: [clean]

# What observers, scripts and other systems are told. The night troubled.yaml is in this folder.
- name: an ellipticity changes sign
  file: payloads/quality/metrics.py
  find: '"psf_e2": stars.e2,'
  replace: '"psf_e2": -stars.e2,'
  why: The direction of elongated stars is wrong.
  nights: [troubled]
- name: the variance of the bias is omitted
  file: payloads/isr/corrections.py
  find: "bias, layout) * bias_scale**2"
  replace: "bias, layout) * 0.0"
  why: The noise of every image is underestimated.
  nights: [troubled]
- name: the hexapod is sent the wrong way
  file: payloads/verdict/rules/focus.py
  find: "move=-offset_um"
  replace: "move=offset_um"
  why: An observer who obeys doubles the defocus.
  nights: [troubled]
- name: the advice names another CCD
  file: payloads/verdict/rules/camera.py
  find: "[evidence], values, loss=fraction"
  replace: "[evidence], values | {'names': [name.replace('S11', 'S12') for name in names]}, loss=fraction"
  why: Camera support examines a healthy CCD.
  nights: [troubled]
- name: the head drops the defocus alert
  file: rapid/head/alerts/watch.py
  find: "conditions = self._monitor.decide(now)"
  replace: "conditions = [one for one in self._monitor.decide(now) if one.subject != 'image_quality']"
  why: Nobody is told, although other alerts work.
  nights: [troubled]
- name: the head lowers a severity
  file: rapid/head/alerts/watch.py
  find: "conditions = self._monitor.decide(now)"
  replace: "conditions = [one.model_copy(update={'severity': type(one.severity).WARNING}) for one in self._monitor.decide(now)]"
  why: A serious alert pages nobody.
  nights: [troubled]
- name: an alert is never resolved
  file: rapid/stores/alerts/store.py
  find: '{"resolved_at": now, "resolution": resolution}'
  replace: "{}"
  why: Its advice stays on the display after it was carried out.
  nights: [troubled]
- name: a false alert on a Good exposure
  file: rapid/head/alerts/watch.py
  find: "self._monitor.add_exposure(exposure,"
  replace: "self._monitor.add_exposure(replace(exposure, values=exposure.values | {'verdict': 'bad'}) if summary.seq_num == 5 else exposure,"
  why: Observers are called without a reason.
  nights: [troubled]
- name: the checkerboard selects the opposite CCDs
  file: rapid/definitions/patterns/shapes.py
  find: "(layout.cell(i).row + layout.cell(i).column) % 2 == 1"
  replace: "(layout.cell(i).row + layout.cell(i).column) % 2 == 0"
  why: The CCDs that an operator has selected come last.
  nights: [troubled]
- name: the fan-out ignores the pattern
  file: rapid/head/fan_out.py
  find: "backlog_reasons=choice.backlog_reasons,"
  replace: ""
  why: Every CCD is queued at once, so that no load can be shed.
  nights: [ocs_session]
- name: the fan-out forgets what it has deferred
  file: rapid/head/exposure_to_post.py
  find: "superseded=plan.superseded,"
  replace: ""
  why: Every CCD is queued at once, although the plan was right.
  nights: [cloudy]
- name: the publisher ignores the night's events
  file: rapid/rubin/rubintv/mirror.py
  find: "if key.run != PROMPT:"
  replace: "if key.run == PROMPT:"
  why: RubinTV gets no live updates.
  nights: [clean]  # The events of a request would make it read the whole night.
- name: the publisher wakes no destination
  file: rapid/publish/role.py
  find: "self._wake_sinks(),"
  replace: ""
  why: The active optics and the pointing script wait for the next periodic search.
  nights: [ocs_session]
- name: the publisher has no ConsDB
  file: rapid/rubin/consdb/adapter.py
  find: "return bool(self.config.publish_consdb)"
  replace: "return False"
  why: The database stays empty.
  nights: [ocs_session]
- name: the publisher has no sender of alerts
  file: rapid/system/publish.py
  find: "alert_senders if settings.has_duty"
  replace: "alert_senders if not settings.has_duty"
  why: Nobody is paged.
  nights: [ocs_session]
- name: the publisher resolves open alerts
  file: rapid/publish/alerts/decide.py
  find: "if notified_severity and not alert.is_open:"
  replace: "if notified_severity and alert.is_open:"
  why: The sender triggers and resolves an alert without end.
  nights: [ocs_session]
- name: RubinTV calls everything Good
  file: rapid/rubin/rubintv/decide.py
  find: "fold_out(verdict.word,"
  replace: "fold_out('Good',"
  why: The control room does not see Bad exposures.
  nights: [troubled]
- name: RubinTV loses a column
  file: rapid/rubin/rubintv/channels.yaml
  find: "- {name: Airmass,"
  replace: "# {name: Airmass,"
  why: Observers rely on it.
  nights: [troubled]
- name: RubinTV loses its colours
  file: rapid/rubin/rubintv/decide.py
  find: 'merged[f"_{name}"] = colour_class'
  replace: pass
  why: A bad value no longer stands out.
  nights: [troubled]
- name: ConsDB gets twice the PSF sigma
  file: rapid/rubin/consdb/client.py
  find: "path, drop_none(values)"
  replace: "path, {name: 2 * value if name == 'psf_sigma' else value for name, value in drop_none(values).items()}"
  why: Everybody who reads the database gets the wrong image quality.
  nights: [troubled]
- name: ConsDB gets the rows under the next detector
  file: rapid/rubin/consdb/client.py
  find: 'f"/{detector}" if detector'
  replace: 'f"/{int(detector) + 1}" if detector'
  why: Each CCD has the values of its neighbour.
  nights: [troubled]
- name: Sasquatch gets a metric in another unit
  file: rapid/rubin/sasquatch/sink.py
  find: "{avro_type: float(value) if"
  replace: "{avro_type: float(value) * (1000 if name == 'psf_fwhm_arcsec' else 1) if"
  why: The time series jumps by a factor of a thousand.
  nights: [troubled]
- name: a script is told that a good calib has failed
  file: rapid/coordination/requests/verify.py
  find: "passed=outcome.is_success"
  replace: "passed=not outcome.is_success"
  why: The script takes the calibrations again, or goes on with bad ones.
  nights: [troubled]
- name: the head forgets the saved patterns
  file: rapid/head/decide.py
  find: named_patterns = state.patterns
  replace: named_patterns = {}
  why: An overloaded system enqueues every CCD at once.
  nights: [saved_pattern]
- name: the head drops the settings of a request
  file: rapid/head/requests/process_exposures.py
  find: "config=self.spec.config,"
  replace: ""
  why: A script gets the usual results, and takes them for those of its settings.
  nights: [saved_pattern]
