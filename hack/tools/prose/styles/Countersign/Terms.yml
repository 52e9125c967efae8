extends: substitution
message: "Write the standard term: %s, not '%s'."
level: error
ignorecase: true
swap:
  '(?<!connection )(?<!connection was )refus(?:e|es|ed|ing)(?! (?:the |a )?connections?)': deny or reject
  refusals?: denial
  (?:some|any|no|every)body: the actor, such as a user or an approver
  programs?: service account, controller or pipeline
  (?<!package )rights: permissions
  seats?: required approval
  voters?: approver
  at once: immediately
  by itself: automatically
  safe to repeat: idempotent
  room: capacity
  Pods end: Pods terminate
  the (?:web )?pages: the web UI
  ship alone: bypass approval
  a star: a wildcard
  intact: pass, or unchanged
  move (?:a|your) chart: migrate or onboard
  who must agree: required approvals
