extends: occurrence
message: "Write sentences of at most 35 words."
level: error
scope: sentence
max: 35
token: "[\\w'’/.-]*\\w"
