extends: existence
message: "Begin with the actor, not with '%s'."
level: error
scope: sentence
nonword: true
tokens:
  - '^(?:What|Who|One that|One who|One whose|Only an? \w+ that)\b[^?]*[.;]$'
  - '\b(?:says|tells|said|told) (?:of |to )'
  - ', (?:so that|because|for) (?:they|it|who|what)\b[^.]*\bagain\b'
