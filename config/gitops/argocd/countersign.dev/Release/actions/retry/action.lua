-- Copyright The Countersign Authors.
-- SPDX-License-Identifier: Apache-2.0

-- The candidate's digest or, before it has one, its revision number.
local candidate = obj.status.candidate
local name = candidate.digest or ""
if name == "" then
  name = tostring(candidate.revisionNumber)
end

obj.metadata.annotations = obj.metadata.annotations or {}
obj.metadata.annotations["countersign.dev/retry"] = name
return obj
