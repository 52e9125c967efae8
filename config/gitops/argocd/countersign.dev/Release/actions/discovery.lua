-- Copyright The Countersign Authors.
-- SPDX-License-Identifier: Apache-2.0

-- The actions of a Release in Argo CD, with those that are possible now. Approvals, rejections,
-- break-glass and reviews need a human user with personal credentials, so there are no actions for
-- them.

local status = obj.status or {}
local candidate = status.candidate
local active = status.active

local paused = obj.spec.paused == true
local halted = ""
if candidate ~= nil and candidate.halted ~= nil then
  halted = candidate.halted.reason
end
local retryable = {CheckFailed = true, ProgressDeadlineExceeded = true, Aborted = true, JobFailed = true}

-- Rolling back an irreversible revision needs a confirmation, which an action cannot ask for.
local back = active ~= nil and not active.irreversible and status.previous ~= nil

return {
  ["pause"] = {displayName = "Pause", disabled = paused},
  ["resume"] = {displayName = "Resume", disabled = not paused},
  ["abort"] = {displayName = "Abort", disabled = candidate == nil or halted ~= ""},
  ["retry"] = {displayName = "Retry", disabled = not retryable[halted]},
  ["rollback"] = {displayName = "Roll back", disabled = not back},
  ["restart"] = {displayName = "Restart", disabled = active == nil},
}
