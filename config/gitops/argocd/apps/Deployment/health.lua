-- Copyright The Countersign Authors.
-- SPDX-License-Identifier: Apache-2.0

-- The health of a Deployment in Argo CD. A Deployment in spec.workloads is always paused, which
-- would keep its application Suspended and its sync waves waiting. Its Release has the real health.
-- A script cannot fall back to the built-in check, so the rest gives the same results as that.
-- See https://argo-cd.readthedocs.io/en/stable/operator-manual/health/

local function health(status, message)
  return {status = status, message = message}
end

local meta, status = obj.metadata, obj.status or {}
local release = (meta.labels or {})["countersign.dev/template-of"]
if release ~= nil then
  return health("Healthy", "Release " .. release .. " runs this template")
end
if obj.spec.paused then
  return health("Suspended", "the Deployment is paused")
end
if (status.observedGeneration or 0) < (meta.generation or 0) then
  return health("Progressing", "Kubernetes has not seen the newest spec yet")
end
for _, c in ipairs(status.conditions or {}) do
  if c.type == "Progressing" and c.reason == "ProgressDeadlineExceeded" then
    return health("Degraded", "the rollout exceeded its progress deadline")
  end
end

local updated, available = status.updatedReplicas or 0, status.availableReplicas or 0
if updated < (obj.spec.replicas or 0) then
  return health("Progressing", updated .. " of " .. obj.spec.replicas .. " Pods are updated")
end
if (status.replicas or 0) > updated then
  return health("Progressing", (status.replicas - updated) .. " old Pods still run")
end
if available < updated then
  return health("Progressing", available .. " of " .. updated .. " updated Pods are available")
end
return health("Healthy", "")
