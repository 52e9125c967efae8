extends: occurrence
message: "Write sentences of at most 28 words."
level: error
scope: sentence
max: 28
token: "[\\w'’/.-]*\\w"
