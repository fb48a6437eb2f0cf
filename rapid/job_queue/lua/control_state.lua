-- Control state: the settings that operators change during a night.
-- control_state is one document with its version; control_log has the changes and their authors. The leading head also
-- writes both to the results store, and restores them after a flush.

local Base = require("base")
local FocalPairs = require("focal_pairs")
local Register = require("register")
local Timers = require("timers")

local CONTROL_LOG_KEPT = 500

local function put_control(c, version, state, by, reason, mode)
  Base.write_fields(
    c.P .. "control_state",
    { version = version, state = state, changed_by = by, changed_ms = c.now, reason = reason }
  )
  if mode ~= c.mode then
    redis.call("HSET", c.P .. "control", "mode", mode)
    c.mode = mode
    -- The process that runs the timers redistributes the jobs, so that users who change the mode need no access to jobs.
    Timers.set_timer(c, "M", c.now)
  end
end

local function log_control(c, entries)
  for _, entry in ipairs(entries) do
    redis.call("LPUSH", c.P .. "control_log", entry)
  end
  redis.call("LTRIM", c.P .. "control_log", 0, CONTROL_LOG_KEPT - 1)
end

-- control_change: Takes the keys prefix, control_state, and then expected version, state (JSON), changed_by, reason, worker mode, log entry
-- (JSON without version and time), data of the event (JSON), '1' if it changes the pipeline of intra-/extra-focal pairs.
-- Returns the outcome (changed, version_changed, between_pair), the version and the job queue's time.
Register.freeing(
  "control_change",
  function(c, expected_version, state, changed_by, reason, mode, log_entry, event_data, changes_pairs)
    local version = tonumber(redis.call("HGET", c.P .. "control_state", "version") or "0")
    if version ~= tonumber(expected_version) then
      return { "version_changed", version, c.now }
    end
    if changes_pairs == "1" and FocalPairs.is_between_pair(c) then
      Base.count(c, "control_refused")
      return { "between_pair", version, c.now }
    end
    version = version + 1
    put_control(c, version, state, changed_by, reason, mode)
    -- Insert the entry's numbers as text, because decoding and encoding would turn empty objects into lists.
    log_control(c, { string.format('{"version":%d,"changed_ms":%.0f,', version, c.now) .. string.sub(log_entry, 2) })
    Base.emit(c, "control_changed", nil, nil, string.format('{"version":%d,', version) .. string.sub(event_data, 2))
    Base.count(c, "control_changes")
    return { "changed", version, c.now }
  end
)

-- control_restore: Takes the keys prefix, control_state, and then expected version (-1: any), new version,
-- state (JSON), changed_by, reason, worker mode,
-- data of the event, then log entries (JSON), oldest first; the log is replaced. Returns 1, or 0 if the version differs.
Register.freeing(
  "control_restore",
  function(c, expected_version, version, state, changed_by, reason, mode, event_data, ...)
    if
      expected_version ~= "-1"
      and tonumber(redis.call("HGET", c.P .. "control_state", "version") or "0") ~= tonumber(expected_version)
    then
      return 0
    end
    put_control(c, version, state, changed_by, reason, mode)
    redis.call("DEL", c.P .. "control_log")
    log_control(c, { ... })
    Base.emit(c, "control_changed", nil, nil, event_data)
    return 1
  end
)

-- control_refused: Counts an invalid change, for the metrics.
Register.freeing("control_refused", function(c)
  Base.count(c, "control_refused")
  return 1
end)
